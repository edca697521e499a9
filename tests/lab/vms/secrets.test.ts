/** Searches a canary secret in all places where it could leak, and proves that the search works. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  STACK,
  lab,
  ok,
  on,
  start,
  until,
  expectNoChangesInSoak,
  prepareStack,
  program,
} from "../lab";
import { SiteCopy, ONLY_KW2 } from "../site";
import { terminate } from "../kill";
import { leaks, processes, searchHost, searchOperator, watched } from "../secretSearch";

const site = new SiteCopy(false, ONLY_KW2);
const HOSTS = ["hv1", "hv2"] as const;
const GUEST_KEY = "/etc/ssh/ssh_host_ed25519_key";
const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-canary-"));
const keyFile = join(directory, "key");

/** The canary: a line from the middle of a private key. The test passes it only by stdin. */
let privateKey: string;
let canary: string;

beforeAll(async () => {
  execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-C", "canary", "-f", keyFile]);
  privateKey = readFileSync(keyFile, "utf8");
  canary = privateKey.split("\n")[3] ?? "";
  expect(canary.length).toBeGreaterThan(40);
  const publicKey = readFileSync(`${keyFile}.pub`, "utf8");
  for (const host of HOSTS) {
    await lab(["ssh", host, "cat >> /root/.ssh/authorized_keys"], publicKey);
  }
  await prepareStack("--secrets-provider=passphrase");
  await site.use();
});

afterAll(async () => {
  for (const host of HOSTS) await on(host, "sed -i '/ canary$/d' /root/.ssh/authorized_keys");
  await site.release();
  rmSync(directory, { recursive: true, force: true });
});

test("a config secret and a guest's key are used for a change, and leak nowhere", async () => {
  const set = ["exec", "pulumi", "config", "set", "--secret", "sshPrivateKey", STACK];
  await ok(lab(set, privateKey));
  // Only the secret can log in, to copy a closure and to start a VM.
  await site.set({ "ssh.agent": false });
  const known = (await program("guest-key", "kw2", "--ssh")).stdout.trim();
  const run = await watched("up", "--yes", "--skip-preview", "--debug");
  expect(run.code).toBe(0);
  expect(await on("kw2", `ssh-keygen -y -f ${GUEST_KEY} | cut -d ' ' -f 1,2`)).toBe(known);
  const text = `${await on("kw2", `cat ${GUEST_KEY}`)}\n`;
  const ofGuest = [text.split("\n")[4] ?? "", Buffer.from(text).toString("base64")];
  // Proves that the samples and the log of the engine were collected.
  expect(run.seen).toContain("src/provider/main.js");
  expect(run.seen).toMatch(/"msg":"Provider\[/);
  expect(leaks(run.seen, [canary, ...ofGuest])).toEqual([]);
  expect(await searchOperator([canary, ...ofGuest])).toBe("");
  expect(await searchHost("hv2", ofGuest)).toBe(`/var/lib/microvms/kw2${GUEST_KEY}`);
  for (const host of HOSTS) expect(await searchHost(host, [canary])).toBe("");
  await expectNoChangesInSoak();
});

test("an error about the secret does not show it", async () => {
  const broken = privateKey.replace("OPENSSH", "OPENSHH");
  await lab(["exec", "pulumi", "config", "set", "--secret", "sshPrivateKey", STACK], broken);
  await site.set({ "ssh.agent": false, "vms.kw2.restart": "with a broken key" });
  const run = await watched("up", "--yes", "--skip-preview");
  expect(run.code).not.toBe(0);
  expect(run.seen).toMatch(/is not a usable private key/);
  expect(leaks(run.seen, [canary])).toEqual([]);
});

describe("the search would find a canary", () => {
  test("in the samples of a run", () => {
    expect(leaks(`before ${canary} after`, [canary])).toEqual(["before "]);
  });

  test.each([
    ["arguments", 'read -r x; sh -c "sleep infinity; :" "$x"'],
    ["environment", "read -r X; export X; sleep infinity; :"],
  ])("in a process's %s", async (_, script) => {
    const sleeper = start(["exec", "sh", "-c", script], `${canary}\n`);
    await until("it is seen", 60, () =>
      Promise.resolve(leaks(processes(), [canary]).length > 0 ? true : undefined),
    );
    await terminate(sleeper);
  });

  test("in a host's journal, its Nix store and its state", async () => {
    const places = ["/nix/store/planted", "/var/lib/pulumi-microvm/planted"];
    await lab(["ssh", "hv1", `tee ${places.join(" ")} | logger -t planted`], canary);
    const found = await searchHost("hv1", [canary]);
    expect(found).toMatch(/^journal: /);
    for (const place of places) expect(found).toContain(place);
    await on("hv1", `rm ${places.join(" ")}`);
    await on("hv1", "journalctl --rotate -q; journalctl -q --vacuum-time=1s");
  });

  test("in plain state, and in the operator's directory for temporary files", async () => {
    const places = ["${PULUMI_BACKEND_URL#file://}/planted-1", "$TMPDIR/planted-2"];
    const files = places.map((place) => `"${place}"`).join(" ");
    await lab(["exec", "sh", "-c", `tee ${files} >/dev/null`], canary);
    const found = await searchOperator([canary]);
    expect(found).toContain("planted-1");
    expect(found).toContain("planted-2");
    await lab(["exec", "sh", "-c", `rm ${files}`]);
  });
});
