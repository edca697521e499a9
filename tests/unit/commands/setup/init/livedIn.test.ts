/** `init` on hosts with newer programs, or with another job. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { parseSurveyAnswer, parseSurveyFacts } from "../../../../../src/commands/setup/init/facts";
import {
  requireManageableHost,
  hostSetupWarnings,
} from "../../../../../src/commands/setup/init/hosts";
import { managedHostNixModule } from "../../../../../src/commands/setup/init/nixText";
import { roomOf } from "../../../../../src/commands/setup/init/proposal";
import { hostOf, memory, network } from "../../../../../dev/lab/contract/nixos/surveys";
import {
  SCRIPT_LOADER,
  encodeScriptStdin,
  assembleScript,
} from "../../../../../src/clients/ssh/script";
import { NONCE, Sandbox } from "../../../../scripts/sandbox";

test.each([
  ["10.3", ["listenaddress", "hostkey", "allowtcpforwarding", "trustedusercakeys"]],
  ["10.4", ["ListenAddress", "HostKey", "AllowTcpForwarding", "TrustedUserCAKeys"]],
])("the survey reads the settings of OpenSSH %s", (_, names) => {
  const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-survey-"));
  try {
    const [key, authorities] = [join(directory, "Host_Key"), join(directory, "CA.pub")];
    const values = ["0.0.0.0:2222", key, "no", authorities];
    const programs = {
      sshd: names.map((name, index) => `echo '${name} ${values[index]}'`).join("\n"),
      "ssh-keygen": "echo ssh-ed25519 AAAA",
      systemctl: "exit 1",
    };
    for (const [name, text] of Object.entries(programs))
      writeFileSync(join(directory, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    writeFileSync(authorities, "ssh-ed25519 BBBB\n");
    const parameters = { nonce: "n0", user: "nobody", interface: "", ask: "" };
    const output = execFileSync("sh", ["-c", SCRIPT_LOADER], {
      input: encodeScriptStdin(assembleScript("survey"), parameters),
      env: { PATH: `${directory}:${process.env["PATH"]}` },
      encoding: "utf8",
    });
    expect(parseSurveyFacts(parseSurveyAnswer(output, "n0")).login).toMatchObject({
      ports: [2222],
      allowsForwarding: false,
      hostKeys: [{ path: key, type: "ed25519" }],
      authorities: ["ssh-ed25519 BBBB"],
    });
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test.each([
  [40, 2, 42],
  [1, 2, 4],
])("a ZFS cache of %i GiB with a minimum of %i leaves %i GiB for VMs", (size, least, room) => {
  const cache = `c_min      4    ${least * 2 ** 30}\nsize       4    ${size * 2 ** 30}`;
  const { facts } = hostOf(1, { ...memory(64, 5), "zfs-cache": cache });
  expect(roomOf(facts).memoryMiB).toBe(room * 1024);
});

test.each([
  ["hv1", true, true],
  ["hv1", false, false],
  ["192.0.2.11", true, false],
])("reached as %s, with DHCP: %s; a warning about the name: %s", (address, dynamic, isWarned) => {
  const own = { local: "192.0.2.11", prefixlen: 24, scope: "global", dynamic };
  const card = { ifname: "eno1", link_type: "ether", mtu: 1500, addr_info: [own] };
  const host = hostOf(1, { ...network([]), links: JSON.stringify([card]) }, { address });
  const warning = /name hv1\. .* its address in the site to 192\.0\.2\.11/;
  expect(hostSetupWarnings(host).some((text) => warning.test(text))).toBe(isWarned);
});

describe("a host with LUKS", () => {
  const LUKS = {
    devices: "crypt root ext4",
    unlocks: "root /dev/sda2 - discard",
    hardware: '{ boot.initrd.luks.devices."root".device = "/dev/sda2"; }',
  };
  const secret = (path: string) => `  cp -a ${path} "$tmp/.initrd-secrets/${path}"`;

  test.each([
    [{ "grub-unlocks": "yes" }, /GRUB or a key file/],
    [{ unlocks: "root /dev/sda2 /dev/sdb keyfile-size=4096" }, /key file/],
    [{ unlocks: "root /dev/sda2 - tpm2-device=auto" }, /a token/],
    [{ unlocks: "  cryptsetup luksOpen /dev/sda2 root --key-file=/etc/ssh/disk" }, /key file/],
    [{ unlocks: undefined }, /does not show how the disk root/],
    [{ "initrd-secrets": secret("/boot/crypto_keyfile.bin") }, /GRUB or a key file/],
    [{ console: "KEYMAP=/nix/store/0000-xkb-console-keymap" }, /keyboard layout/],
  ])("keeps its own configuration with %j", (changes, cause) => {
    expect(() => requireManageableHost(hostOf(1, { ...LUKS, ...changes }))).toThrow(cause);
    expect(() => requireManageableHost(hostOf(1, changes))).not.toThrow();
  });

  test("with only a passphrase keeps its keyboard layout, and gets a warning", () => {
    const ssh = secret("/etc/secrets/ssh_host_ed25519_key");
    const host = hostOf(1, { ...LUKS, console: "KEYMAP=de-latin1", "initrd-secrets": ssh });
    expect(() => requireManageableHost(host)).not.toThrow();
    const inherited = { gateway: undefined, nameservers: [], operatorKeys: [] };
    expect(managedHostNixModule(host, inherited)).toContain('console.keyMap = "de-latin1";');
    expect(hostSetupWarnings(host)).toEqual([expect.stringMatching(/reboot .* passphrase/)]);
  });
});

test("a keyboard layout that a managed system loses is named", () => {
  const host = hostOf(1, { console: "KEYMAP=/nix/store/0000-xkb-console-keymap" });
  expect(hostSetupWarnings(host)).toEqual([]);
  expect(hostSetupWarnings(host, { managesSystem: true })).toEqual([
    expect.stringContaining("keyboard"),
  ]);
});

test("the survey reads records, sparse images, and the crypttab behind the microcode", () => {
  const box = new Sandbox();
  const put = (path: string, content: string | Buffer): void => {
    mkdirSync(dirname(box.path(path)), { recursive: true });
    writeFileSync(box.path(path), content);
  };
  try {
    const image = box.moved("/var/lib/microvms/kw1/var.img");
    put("microvms/kw1/var.img", "");
    truncateSync(image, 2 ** 30);
    put("state/volumes/kw1.var.json", `${JSON.stringify({ image })}\n`);
    put("state/vms/kw1.json", "{}\n");
    const initrd = "microcode\n(\xb5/\xfdcrypttab\0\0root /dev/sda2 /dev/sdb \nhome /dev/sda3 - \n";
    put("systems/current-system/initrd", Buffer.from(initrd, "latin1"));
    box.stub("zstd", '[ "$(dd bs=1 count=1)" = "(" ] && cat');
    box.stub("lsblk", "echo crypt");
    box.stub("systemctl", `echo ${process.pid}`);
    const output = box.ask(["survey"], { user: "nobody", interface: "", ask: "" });
    const facts = parseSurveyFacts(parseSurveyAnswer(output, NONCE));
    expect([...facts.records.keys()]).toEqual(["vms/kw1", "volumes/kw1.var"]);
    expect(facts.allocatedMiB.get(image)).toBeLessThan(1);
    expect(facts.residentMiB.get("kw1")).toBeGreaterThan(1);
    expect(facts.unlocks).toEqual([
      { name: "root", isPlain: false },
      { name: "home", isPlain: true },
    ]);
  } finally {
    box.remove();
  }
});
