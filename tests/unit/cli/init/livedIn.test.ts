/** `init` on hosts with newer programs, or with another job. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseAnswer, parseFacts } from "../../../../cli/init/facts";
import { requireManageable, warningsOf } from "../../../../cli/init/hosts";
import { systemModule } from "../../../../cli/init/nixText";
import { roomOf } from "../../../../cli/init/proposal";
import { hostOf, memory, network } from "../../../../lab/contract/nixos/surveys";
import { COMMAND, encodeStdin, script } from "../../../../provider/clients/ssh/script";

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
    const output = execFileSync("sh", ["-c", COMMAND], {
      input: encodeStdin(script("survey"), parameters),
      env: { PATH: `${directory}:${process.env["PATH"]}` },
      encoding: "utf8",
    });
    expect(parseFacts(parseAnswer(output, "n0")).login).toMatchObject({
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
  expect(warningsOf(host).some((text) => warning.test(text))).toBe(isWarned);
});

describe("a host with LUKS", () => {
  const LUKS = {
    devices: "crypt root ext4",
    hardware: '{ boot.initrd.luks.devices."root".device = "/dev/sda2"; }',
  };
  const secret = (path: string) => `  cp -a ${path} "$tmp/.initrd-secrets/${path}"`;

  test.each([
    [{ "grub-unlocks": "yes" }, /GRUB or a key file/],
    [{ "key-file": "yes" }, /GRUB or a key file/],
    [{ "initrd-secrets": secret("/boot/crypto_keyfile.bin") }, /GRUB or a key file/],
    [{ console: "KEYMAP=/nix/store/0000-xkb-console-keymap" }, /keyboard layout/],
  ])("keeps its own configuration with %j", (changes, cause) => {
    expect(() => requireManageable(hostOf(1, { ...LUKS, ...changes }))).toThrow(cause);
    expect(() => requireManageable(hostOf(1, changes))).not.toThrow();
  });

  test("with only a passphrase keeps its keyboard layout, and gets a warning", () => {
    const ssh = secret("/etc/secrets/ssh_host_ed25519_key");
    const host = hostOf(1, { ...LUKS, console: "KEYMAP=de-latin1", "initrd-secrets": ssh });
    expect(() => requireManageable(host)).not.toThrow();
    const inherited = { gateway: undefined, nameservers: [], operatorKeys: [] };
    expect(systemModule(host, inherited)).toContain('console.keyMap = "de-latin1";');
    expect(warningsOf(host)).toEqual([expect.stringMatching(/reboot .* passphrase/)]);
  });
});
