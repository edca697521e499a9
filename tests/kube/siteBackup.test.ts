/** Who can open the backup of the Git repository, with the real restic and Git. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { z } from "zod";
import { digestWorkingFiles } from "../../src/backups/clients/workingFiles";
import { UNREADABLE_FILES } from "../../src/backups/contract/siteBackup";
import { ensureRestic } from "../../dev/lab/kubernetes/backupPrograms";
import { Stack } from "../scripts/stack";
import type { Program } from "../scripts/stack";

const RESOURCE = "SiteBackup repository";
const OF_MEMBERS = "the members' password";
const FIRST = "the first phrase";
/** restic trims a password that it reads from a file, and Pulumi does not trim this one. */
const SECOND = "the second phrase ";

const environment = { ...process.env };
const newStack = (): Stack => new Stack("prod", () => ({ hosts: "{}" }), 120);
let programs = "";
let root = "";
let stack: Stack;

const at = (path: string): string => join(root, path);
const sh = (script: string): string =>
  execFileSync("sh", ["-ec", script], { cwd: at("site"), encoding: "utf8", stdio: "pipe" });

function restic(password: string, words: string[], input = ""): string {
  const env = { ...process.env, RESTIC_PASSWORD: password };
  const options = { cwd: at("site"), env, input, encoding: "utf8", stdio: "pipe" } as const;
  return execFileSync("restic", ["--no-cache", "-r", at("bucket"), ...words], options);
}
const countSnapshots = (password: string): number =>
  z.array(z.unknown()).parse(JSON.parse(restic(password, ["snapshots", "--json"]))).length;
const expectRefused = (password: string): void =>
  expect(() => countSnapshots(password)).toThrow("wrong password");

async function site(more: object = {}): Promise<Program> {
  const checkouts = { directories: [at("site")], settingsFile: at("site/Pulumi.prod.yaml") };
  const files = await digestWorkingFiles(checkouts);
  const access = { repository: at("bucket"), password: OF_MEMBERS, hasStackPassphrase: true };
  return { [RESOURCE]: { ...access, ...checkouts, files, retention: { last: 9 }, ...more } };
}

/** An `up` without a warning, after which nothing is left to do. */
async function upToTheEnd(more: object = {}): Promise<void> {
  stack.warnings.splice(0);
  await stack.up(await site(more));
  expect(await stack.preview(await site(more))).toEqual([]);
  expect(stack.warnings).toEqual([]);
}

/** What `status` sees. */
async function readStatus(): Promise<unknown> {
  await stack.refresh();
  return stack.state.get(RESOURCE)?.outputs["status"];
}

/** As `pulumi stack change-secrets-provider passphrase` does it. */
function changePassphrase(): void {
  process.env["PULUMI_CONFIG_PASSPHRASE"] = SECOND;
  sh("echo 'encrypted anew' >Pulumi.prod.yaml");
}

/** Earlier releases have saved untracked files too, with the members' password. */
function saveAsEarlierRelease(): void {
  restic(OF_MEMBERS, ["init"]);
  restic(OF_MEMBERS, ["backup", "."]);
}

beforeAll(async () => {
  programs = await ensureRestic();
}, 3_600_000);
beforeEach(() => {
  root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "site-backup-")));
  stack = newStack();
  process.env["PATH"] = [programs, environment["PATH"]].join(delimiter);
  process.env["PULUMI_CONFIG_PASSPHRASE"] = FIRST;
  fs.mkdirSync(at("site"));
  sh(`git init -q; echo 'name: site' >Pulumi.yaml; git add Pulumi.yaml
    echo secure >Pulumi.prod.yaml; echo TOKEN=secret >private.env`);
});
afterEach(() => fs.rmSync(root, { recursive: true }));
afterAll(() => {
  process.env = environment;
});

test("GUARD: only the passphrase opens it, and it has no untracked file", async () => {
  await upToTheEnd();
  restic(FIRST, ["restore", "latest", "--target", at("home")]);
  expect(fs.readdirSync(at("home")).sort()).toEqual([".git", "Pulumi.prod.yaml", "Pulumi.yaml"]);
  expectRefused(OF_MEMBERS);
  expect(typeof stack.state.get(RESOURCE)?.outputs["stateKey"]).toBe("object");
});

test("GUARD: the upgrade takes the earlier snapshots from the members", async () => {
  saveAsEarlierRelease();
  restic(OF_MEMBERS, ["key", "add"], "an intruder's\n");
  await upToTheEnd();
  expect(countSnapshots(FIRST)).toBe(2);
  expectRefused(OF_MEMBERS);
  expectRefused("an intruder's");
});

test("GUARD: status notices a new passphrase, and up gives it to the bucket", async () => {
  await upToTheEnd();
  changePassphrase();
  expect(await readStatus()).toBe("passphrase refused");
  await upToTheEnd();
  expect(restic(SECOND, ["dump", "latest", "Pulumi.prod.yaml"])).toBe("encrypted anew\n");
  expectRefused(FIRST);
  expect(fs.readdirSync(at("bucket/keys"))).toHaveLength(2);
});

test("after a new passphrase and a lost state, the remedy works", async () => {
  await upToTheEnd();
  changePassphrase();
  stack = newStack();
  await stack.up(await site());
  expect(stack.warnings).toEqual([expect.stringMatching(/does not open[^]* key add/)]);
  restic(FIRST, ["key", "add"], `${SECOND}\n`);
  await upToTheEnd();
});

test("an append-only bucket gets the backup, and the remedy removes the members' key", async () => {
  saveAsEarlierRelease();
  fs.mkdirSync(at("bin"));
  const refusing = `[ "$1 $2" != "key remove" ] || { echo "403 Forbidden" >&2; exit 1; }`;
  const script = `#!/bin/sh\n${refusing}\nexec ${programs}/restic "$@"\n`;
  fs.writeFileSync(at("bin/restic"), script, { mode: 0o755 });
  process.env["PATH"] = [at("bin"), process.env["PATH"]].join(delimiter);
  await stack.up(await site({ retention: {} }));
  expect([await readStatus(), countSnapshots(FIRST)]).toEqual(["other keys", 2]);
  const [, file] = /append-only, delete (\S+) of/.exec(stack.warnings.join()) ?? [];
  sh(`rm ../bucket/${file}`);
  // A new state needs no new key, which this bucket would keep for ever.
  await upToTheEnd({ retention: {} });
  stack = newStack();
  await upToTheEnd({ retention: {} });
  expectRefused(OF_MEMBERS);
});

test("GUARD: a stack without a passphrase keeps its key until it has another", async () => {
  saveAsEarlierRelease();
  await stack.up(await site({ hasStackPassphrase: false }));
  expect(stack.warnings).toEqual([expect.stringContaining("--secret backupPassphrase")]);
  expect([await readStatus(), countSnapshots(OF_MEMBERS)]).toEqual(["no passphrase", 2]);
  await upToTheEnd({ hasStackPassphrase: false, passphrase: SECOND });
  expect(countSnapshots(SECOND)).toBe(3);
  expectRefused(OF_MEMBERS);
});

test.each(["", OF_MEMBERS])("GUARD: the passphrase %j creates no repository", async (phrase) => {
  process.env["PULUMI_CONFIG_PASSPHRASE"] = phrase;
  await stack.up(await site());
  expect(stack.warnings).toEqual([expect.stringContaining("change-secrets-provider")]);
  expect([await readStatus(), fs.existsSync(at("bucket"))]).toEqual(["pending", false]);
});

test("GUARD: a repository that a member has put in its place gets nothing", async () => {
  await upToTheEnd();
  sh("rm -r ../bucket");
  restic(OF_MEMBERS, ["init"]);
  await stack.up(await site());
  expect([await readStatus(), countSnapshots(OF_MEMBERS)]).toEqual(["pending", 0]);
  sh("rm -r ../bucket");
  await upToTheEnd();
});

test("a deleted repository is drift, and a damaged one a warning", async () => {
  await upToTheEnd();
  sh("rm -r ../bucket");
  expect(await readStatus()).toBe("missing");
  await upToTheEnd();
  sh("rm ../bucket/data/*/*; echo new >Pulumi.prod.yaml");
  await stack.up(await site());
  expect(stack.warnings).toEqual([expect.stringContaining("delete this repository")]);
});

test("GUARD: a rehearsal prunes no snapshot of the real site, which then saves again", async () => {
  saveAsEarlierRelease();
  const retention = { last: 1 };
  await upToTheEnd({ retention });
  expect(countSnapshots(FIRST)).toBe(1);
  await newStack().up(await site({ retention }));
  expect([await readStatus(), countSnapshots(FIRST)]).toEqual(["replaced", 2]);
  await upToTheEnd({ retention });
});

test("GUARD: a project that Git does not track is reported, and hides no backup", async () => {
  sh("git rm -q --cached Pulumi.yaml");
  await stack.up(await site());
  expect(stack.warnings).toEqual([expect.stringContaining("git init && git add --all")]);
  expect([await readStatus(), countSnapshots(FIRST)]).toEqual(["pending", 0]);
  sh("git init && git add --all");
  await upToTheEnd();
});

test("GUARD: files without a digest are saved in each up", async () => {
  const program = await site({ files: UNREADABLE_FILES });
  await stack.up(program);
  expect(await stack.preview(program)).toEqual([`${RESOURCE} status`]);
});

test("a bucket that is down gives a warning, and the backup stays pending", async () => {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = z.object({ port: z.number() }).parse(server.address());
  await once(server.close(), "close");
  const down = await site({ repository: `rest:http://127.0.0.1:${port}/site.prod.site` });
  await stack.up(down);
  expect(stack.warnings).toEqual([expect.stringContaining("The next up tries again")]);
  expect(await stack.preview(down)).toEqual([`${RESOURCE} status`]);
});
