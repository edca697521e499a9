/** Keys and certificates as people have them, against a real sshd and a real agent. */
import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { byName } from "../selection";
import { addToAgent, configure, file, newKey, open, read } from "./operator";
import { site, sshd, useOperator, whoami } from "./operator";
import * as fido from "./securityKey";

useOperator();

const files = (...names: string[]) => ({ identityFiles: names.map(file) });
const TYPES = ["ed25519", "rsa -b 2048", "ecdsa -b 256", "ecdsa -b 384", "ecdsa -b 521"];

/** The host accepts the certificate of the key `id`, but not the key alone. */
function certify(type = "ed25519", validity = "-5m:+1h"): void {
  newKey("id", "-t", ...type.split(" "));
  sshd.authorize({ root: [`cert-authority ${newKey("ca")}`] });
  const options = ["-q", "-s", file("ca"), "-I", "test", "-n", "root", "-V", validity];
  execFileSync("ssh-keygen", [...options, file("id.pub")]);
}

const FORMATS = ["rsa -b 2048 -m PEM", "rsa -b 2048 -m PKCS8", "ecdsa -m PKCS8"];

test.each(
  byName([...TYPES, ...FORMATS], String, ["ed25519", "rsa -b 2048 -m PEM", "ecdsa -m PKCS8"]),
)("a key %s, as a file and in the agent", async (type) => {
  sshd.authorize({ root: [newKey("id", "-t", ...type.split(" "))] });
  expect(await whoami(site(files("id")))).toBe("root");
  addToAgent("id");
  expect(await whoami(site())).toBe("root");
});

describe("a certificate", () => {
  test.each(byName(TYPES, String, ["ed25519", "rsa -b 2048"]))(
    "of a key %s, beside the key and in the agent",
    async (type) => {
      certify(type);
      expect(await whoami(site(files("id")))).toBe("root");
      addToAgent("id");
      for (const name of ["id", "id.pub", "id-cert.pub"]) rmSync(file(name));
      expect(await whoami(site())).toBe("root");
    },
  );

  test("in CertificateFile, for a key in the agent or the secret key", async () => {
    certify();
    writeFileSync(file("issued"), read("id-cert.pub"));
    rmSync(file("id-cert.pub"));
    configure(`CertificateFile ${file("issued")}`);
    expect(await whoami(site({ privateKey: read("id") }))).toBe("root");
    addToAgent("id");
    expect(await whoami(site())).toBe("root");
  });

  test("in an agent that does not list its key", async () => {
    certify();
    addToAgent("id");
    execFileSync("ssh-add", ["-qdk", file("id")], { env: process.env });
    expect(await whoami(site())).toBe("root");
  });

  test("of another authority hides no key, also beyond MaxAuthTries", async () => {
    const names = ["k1", "k2", "k3", "k4", "k5", "k6", "k7"];
    const keys = names.map((name) => newKey(name));
    newKey("ca");
    execFileSync("ssh-keygen", ["-q", "-s", file("ca"), "-I", "test", ...names.map(file)]);
    for (const index of [0, 3, 6]) {
      sshd.authorize({ root: keys.slice(index, index + 1) });
      expect(await whoami(site(files(...names)))).toBe("root");
    }
  });

  test("that has expired is named", async () => {
    certify("ed25519", "20200101:20200110");
    await expect(open(site(files("id")))).rejects.toThrow(/id-cert\.pub expired at 2020-01/);
  });
});

describe("a file whose key is in the agent", () => {
  test("a public key", async () => {
    sshd.authorize({ root: [newKey("id")] });
    await expect(open(site(files("id.pub")))).rejects.toThrow(/id\.pub is a public key.*ssh-add/);
    addToAgent("id");
    rmSync(file("id"));
    expect(await whoami(site(files("id.pub")))).toBe("root");
  });

  test("a key with a passphrase, also without its public key and with IdentitiesOnly", async () => {
    sshd.authorize({ root: [newKey("id")] });
    addToAgent("id");
    execFileSync("ssh-keygen", ["-q", "-p", "-N", "secret", "-f", file("id")]);
    rmSync(file("id.pub"));
    configure("HostName 127.0.0.1", `IdentityFile ${file("id")}`, "IdentitiesOnly yes");
    expect(await whoami(site({}, { address: "alias" }))).toBe("root");
    await expect(open(site({ agent: false }))).rejects.toThrow(/id has a passphrase.*ssh-add/);
  });
});

describe("a FIDO key", () => {
  beforeEach(() => writeFileSync(file("fido"), fido.keyFile(), { mode: 0o600 }));

  test("before a usable key is skipped, and without its device is named", async () => {
    expect(execFileSync("ssh-keygen", ["-yf", file("fido")]).toString()).toContain(fido.publicKey);
    sshd.authorize({ root: [fido.publicKey, newKey("id")] });
    expect(await whoami(site(files("fido", "id")))).toBe("root");
    await expect(open(site(files("fido")))).rejects.toThrow(/accepts .*fido did not sign/);
  });

  test("works through the agent", async () => {
    const agent = await fido.startAgent((process.env["SSH_AUTH_SOCK"] = file("agent")));
    sshd.authorize({ root: [fido.publicKey] });
    expect(await whoami(site(files("fido"))).finally(() => agent.close())).toBe("root");
  });
});

test("~/.ssh/id_* works without an agent, unless the site names a key", async () => {
  delete process.env["SSH_AUTH_SOCK"];
  sshd.authorize({ root: [newKey("id_ed25519")] });
  writeFileSync(file("id_rsa"), "not a key");
  expect(await whoami(site())).toBe("root");
  expect(await whoami(site(files("of-another-operator")))).toBe("root");
  newKey("other");
  await expect(open(site(files("other")))).rejects.toThrow("refused every key for user root");
});

test("the agent may have more keys than MaxAuthTries", async () => {
  const names = Array.from({ length: 14 }, (_, index) => `key${index}`);
  const keys = names.map((name) => newKey(name));
  addToAgent(...names);
  sshd.authorize({ root: keys.slice(-1) });
  expect(await whoami(site())).toBe("root");
  sshd.authorize({});
  await expect(open(site())).rejects.toMatchObject({ reason: "authentication" });
});

test("IdentityAgent names the agent", async () => {
  sshd.authorize({ root: [newKey("id")] });
  addToAgent("id");
  configure(`IdentityAgent ${process.env["SSH_AUTH_SOCK"] ?? ""}`);
  delete process.env["SSH_AUTH_SOCK"];
  expect(await whoami(site())).toBe("root");
  await expect(open(site({ agent: false }))).rejects.toThrow("there is no key to log in with");
});

test("an agent that is gone is named, and does not keep a key file from working", async () => {
  process.env["SSH_AUTH_SOCK"] = file("gone");
  await expect(open(site())).rejects.toThrow(/the SSH agent cannot be used: .*gone/);
  sshd.authorize({ root: [newKey("id_ed25519")] });
  expect(await whoami(site())).toBe("root");
});

test("a host that allows only passwords is named", async () => {
  newKey("id");
  const target = site(files("id"), { port: sshd.passwordPort });
  await expect(open(target)).rejects.toThrow(/requires password.*\n.*PubkeyAuthentication/);
});
