/** The user's OpenSSH configuration, with the real `ssh -G` and a real sshd. */
import { existsSync, writeFileSync } from "node:fs";
import { userInfo } from "node:os";
import { text } from "node:stream/consumers";
import { outputOf } from "../../src/base/process";
import { Wait } from "../../src/base/wait";
import { copyClosureToHost } from "../../src/clients/host/nix";
import { openSshTunnel, login } from "../../src/clients/ssh/connection";
import { HOST_ADVICE } from "../../src/clients/ssh/loginErrors";
import type { SshTarget } from "../../src/clients/ssh/sshConfig";
import { hasSshUserLine, readUserSshSettings } from "../../src/clients/ssh/userConfig";
import { HostPool } from "../../src/provider/lifecycle/pool";
import { addToAgent, call, configure, file, newKey, open, read } from "./operator";
import { site, sshd, useOperator, whoami } from "./operator";

useOperator();

let key: string;
beforeEach(() => sshd.authorize({ root: [(key = newKey("id"))], ops: [key] }));

/** The site says only `address: hv1`. */
const silent = (host = {}, others = {}): SshTarget =>
  site({}, { address: "hv1", port: 22, ...host }, others);
const host = (name: string, ...more: string[]): string[] => [
  `Host ${name}`,
  ...more,
  "HostName 127.0.0.1",
  `Port ${sshd.port}`,
  `IdentityFile ${file("id")}`,
];
const know = (name: string, hostKey = sshd.hostKey): void =>
  writeFileSync(file("known_hosts"), `${name} ${hostKey}\n`, { flag: "a" });

describe("an alias", () => {
  test("gives the address, the port, the user and the key", async () => {
    configure(...host("hv1", "User ops"));
    expect(await whoami(silent())).toBe("ops");
  });

  test("can come from Include and Match, with tokens", async () => {
    writeFileSync(file("more"), `Match originalhost hv1\nHostName 127.0.0.1\nPort ${sshd.port}\n`);
    sshd.authorize({ root: [newKey("root@hv1")] });
    configure(`Include ${file("more")}`, "Match user root", "IdentityFile ~/.ssh/%r@%n");
    expect(await whoami(silent())).toBe("root");
  });

  test("does not replace the user or the port of the site", async () => {
    configure(...host("hv1", "User root", `Port ${sshd.passwordPort}`));
    expect(await whoami(silent({ user: "ops", port: sshd.port }))).toBe("ops");
  });

  test.each(["Compression yes", 'SecurityKeyProvider "/My Keys/sk.so"'])(
    "works with %s, which ssh -G may print in another form",
    async (line) => {
      configure(...host("hv1", line));
      expect(await whoami(silent())).toBe("root");
    },
  );

  test("does not replace a stated root", async () => {
    configure(...host("hv_1", "User ops"));
    const stated = { address: "hv_1", isUserStated: true };
    expect(await whoami(silent(stated))).toBe("root");
    sshd.authorize({ ops: [key] });
    await expect(open(silent(stated))).rejects.toThrow("refused every key for user root");
  });

  test("whose user has no sudo is reached as root", async () => {
    configure(...host("hv1"), "Host *", "User alice");
    expect(await whoami(silent())).toBe("root");
    sshd.authorize({ ops: [key] });
    await expect(open(silent())).rejects.toThrow(/User alice .* has no sudo.*for user root/);
  });

  test("counts the name of the local user only if a User line has it", async () => {
    configure(...host("hv1", `User ${userInfo().username}`), ...host("hv2"));
    const isNamed = async (name: string): Promise<unknown> => {
      const settings = await readUserSshSettings({ host: name });
      return settings && hasSshUserLine({ host: name }, settings);
    };
    expect([await isNamed("hv1"), await isNamed("hv2")]).toEqual([true, false]);
  });

  test("does not replace the pinned key", async () => {
    know(`[127.0.0.1]:${sshd.port}`);
    configure(...host("hv1", "StrictHostKeyChecking no"));
    await expect(open(silent({ hostKey: key }))).rejects.toMatchObject({ reason: "host-key" });
  });

  test("with IdentitiesOnly is offered no other key", async () => {
    sshd.authorize({ root: [newKey("other")] });
    addToAgent("other");
    configure(...host("hv1", "IdentitiesOnly yes"));
    await expect(open(silent())).rejects.toThrow(/refused every key.*IdentitiesOnly/);
  });

  test("with another user runs scripts and nix copy with sudo", async () => {
    configure(...host("hv1", "User ops"));
    const target = silent();
    const pool = new HostPool(target.config);
    await pool
      .get("hv1")
      .read(call())
      .finally(() => pool.close());
    process.env["NIX_REMOTE"] = `local?root=${file("store")}`;
    try {
      const path = (await outputOf("nix-store", ["--add", file("id.pub")])).trim();
      await copyClosureToHost(call(), "vm1", { ...target, name: "hv1" }, [path], "outputs");
      const client = await open(target);
      const copied = await text(await client.exec(`cat ${path}`)).finally(() => client.end());
      expect(copied).toBe(read("id.pub"));
    } finally {
      delete process.env["NIX_REMOTE"];
    }
  });
});

describe("a site that works without the configuration", () => {
  test.each([
    ["User ops"],
    ["User nobody"],
    ["IdentitiesOnly yes"],
    ["IdentityAgent none"],
    ["ProxyCommand false"],
    ["NoSuchOption yes"],
    ["Ciphers 3des-cbc"],
    ["AddressFamily inet6"],
    ["BindInterface missing0"],
  ])("works with Host * and %s", async (line) => {
    addToAgent("id");
    configure("Host *", line);
    expect(await whoami(site())).toBe("root");
  });

  test("gets the configured user if root is refused", async () => {
    sshd.authorize({ ops: [key] });
    configure(...host("127.0.0.1", "User ops"));
    expect(await whoami(site())).toBe("ops");
    sshd.authorize({});
    await expect(open(site())).rejects.toThrow(/for user root; .* for user ops/);
  });
});

describe("ProxyJump", () => {
  const jump = (name: string, ...more: string[]): string[] =>
    host(name, `HostKeyAlias ${name}`, "StrictHostKeyChecking no", ...more);

  test.each([
    ["a list", () => [...host("hv1", "ProxyJump outer,ops@inner"), ...jump("inner")]],
    ["a chain", () => [...host("hv1", "ProxyJump inner"), ...jump("inner", "ProxyJump outer")]],
  ])("checks each jump host of %s against known_hosts", async (_, lines) => {
    configure(...lines(), ...jump("outer"));
    know("inner");
    const unknown = /ProxyJump .*No ED25519 host key is known for outer.*\n.*known_hosts/;
    await expect(open(silent())).rejects.toThrow(unknown);
    expect(read("known_hosts")).not.toContain("outer");
    know("outer");
    expect(await whoami(silent())).toBe("root");
  });

  test("checks a host of the site against its pin", async () => {
    configure(...host("hv1", "ProxyJump hv2"), ...jump("hv2"));
    const hv2 = { address: "hv2", user: "root", hostKey: sshd.hostKey };
    expect(await whoami(silent({}, { hv2 }))).toBe("root");
    know("hv2");
    const wrong = silent({}, { hv2: { ...hv2, hostKey: key } });
    await expect(open(wrong)).rejects.toMatchObject({ reason: "host-key" });
  });

  test("does not replace the jump host of the site, which can be an alias", async () => {
    configure(...host("hv1", "ProxyJump unknown"), ...host("gate", "User ops"), ...jump("unknown"));
    const gate = { address: "gate", port: 22, user: "root", hostKey: sshd.hostKey };
    expect(await whoami(silent({ jump: gate }))).toBe("root");
  });
});

describe("ProxyCommand", () => {
  test("carries the connection", async () => {
    const relay = `const s = net.connect(process.argv[2], process.argv[1]);
      process.stdin.pipe(s).pipe(process.stdout)`.replace("\n", "");
    configure(...host("hv1", `ProxyCommand ${process.execPath} -e '${relay}' %h %p`));
    expect(await whoami(silent())).toBe("root");
  });

  test("that fails is named with its output", async () => {
    configure(...host("hv1", "ProxyCommand sh -c 'echo token expired >&2; exit 1'"));
    await expect(open(silent())).rejects.toThrow("ProxyCommand failed: token expired");
  });
});

test.each([
  [["NoSuchOption yes"], /ssh -G 127\.0\.0\.1 failed: .*line 1: Bad configuration option/],
  [["PKCS11Provider /token.so"], /PKCS11Provider .* ssh-add -s \/token\.so/],
  [["Host one", "ProxyJump two", "Host *", "ProxyJump one"], /ProxyJump leads in a circle/],
])("a refused login names what was not used of %j", async (lines, message) => {
  configure(...lines);
  await expect(open(site())).rejects.toThrow(message);
});

describe("a guest", () => {
  /** The same sshd, through the connection to hv1. */
  async function guestUser(target: SshTarget, name: string): Promise<string> {
    const client = await open(target);
    const wait = new Wait(name, call());
    const hop = { address: "localhost", port: sshd.port, user: "root", hostKey: sshd.hostKey };
    const tunnel = () => openSshTunnel("hv1", client, hop.address, hop.port, wait);
    const guest = { name, hop, via: target.hop, advice: HOST_ADVICE, open: tunnel };
    const opened = login(guest, target.config, wait);
    Object.assign(hop, { jump: target.hop });
    return whoami({ ...target, hop }, opened).finally(() => client.end());
  }

  test("gets the keys of its hypervisor, without another ssh -G", async () => {
    configure(...host("hv1"), `Match originalhost localhost exec "touch ${file("asked")}"`);
    expect(await guestUser(silent(), "vm1")).toBe("root");
    expect(existsSync(file("asked"))).toBe(false);
  });

  test("that refuses them gets the keys for its own address", async () => {
    sshd.authorize({ root: [newKey("guests")], ops: [key] });
    configure(...host("hv1", "User ops"), "Host localhost", `IdentityFile ${file("guests")}`);
    expect(await guestUser(silent(), "vm1")).toBe("root");
  });
});
