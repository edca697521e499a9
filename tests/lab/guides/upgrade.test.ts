/**
 * A repository that `init` of the last release has written, with a cluster and a bucket, reaches
 * this release with `upgrade` and one `up`. Both releases are tags of one Git repository, already
 * compiled. The last one comes from the history of this checkout.
 */
import { appendFileSync, mkdirSync, readFileSync } from "node:fs";
import { symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { checkout } from "../../../dev/lab/paths";
import { ensureBackupPrograms } from "../../../dev/lab/pods/backups";
import { useRealPods } from "../../../dev/lab/pods/choice";
import { ensurePodPrograms } from "../../../dev/lab/pods/programs";
import { BACKUP_KEYS } from "../../../dev/lab/standIns/objectStore";
import { run } from "../../../dev/support/command";
import { terminate } from "../kill";
import { awaitBuilt, ok } from "../lab";
import type { Started } from "../lab";
import { BUCKET_ADDRESS, serveBucket } from "../pods/bucket";
import { LIMIT_MS, NewUser } from "./newUser";
import { useLabCharts } from "./templateCharts";

jest.setTimeout(2 * LIMIT_MS);

const LAST_RELEASE = "bf67dfe5";
const AUTHOR = ["-c", "user.name=lab", "-c", "user.email=lab@example.org"];
const COMMIT = `git add --all && git ${AUTHOR.join(" ")} commit --quiet --no-gpg-sign -m next`;
const CLI = "npx pulumi-microvm";
const PULUMI =
  'PULUMI_CONFIG_PASSPHRASE_FILE="$HOME/.config/pulumi-microvm/first-cluster.passphrase" pulumi';
const EDIT = "# An edit of the owner.\n";
const EDITED = ["flake.nix", "hosts/hv1.nix"];

const user = new NewUser();
const published = fileURLToPath(user.url);
const at = (name: string): string => join(user.directory, name);
const type = (...lines: string[]): Promise<string> => ok(user.shell(lines));
const bootIds = (): Promise<string> =>
  type(...["kc1", "kw1"].map((vm) => `${CLI} ssh ${vm} cat /proc/sys/kernel/random/boot_id`));
const commits = { last: "", next: "" };
let bucket: Started | undefined;

/** Commits a compiled tree. Without these scripts, npm takes it as it is. */
async function publish(tree: string, tag: string): Promise<string> {
  const scripts = ["prepare", "prepack", "build"].map((name) => `scripts.${name}`);
  await run(["npm", "pkg", "delete", ...scripts, "--prefix", tree]);
  const git = (...words: string[]) =>
    run(["git", `--git-dir=${published}/.git`, "--work-tree=.", ...AUTHOR, ...words], {
      cwd: tree,
    });
  await git("add", "--all", "--force", "--", ".", ":!node_modules");
  await git("commit", "--quiet", "--no-gpg-sign", "--message", tag);
  await git("tag", "--no-sign", tag);
  return (await git("rev-parse", "HEAD")).trim();
}

async function compileLastRelease(): Promise<string> {
  const tree = join(dirname(published), "last");
  mkdirSync(tree);
  await run(["git", "-C", checkout, "archive", `--output=${tree}.tar`, LAST_RELEASE]);
  await run(["tar", "-xf", `${tree}.tar`, "-C", tree]);
  symlinkSync(join(checkout, "node_modules"), join(tree, "node_modules"));
  for (const part of ["templates", "operations"]) useLabCharts(join(tree, part));
  await run(["tools/compile"], { cwd: tree, timeoutSeconds: LIMIT_MS / 1000 });
  return tree;
}

awaitBuilt("k0s");
beforeAll(async () => {
  await ensureBackupPrograms();
  expect(await useRealPods(await ensurePodPrograms())).toBeUndefined();
  await user.prepare("compiled");
  bucket = await serveBucket(join(dirname(published), "bucket"));
  await run(["git", "init", "--quiet", "--initial-branch=main", published]);
  commits.last = await publish(await compileLastRelease(), "last");
  commits.next = await publish(published, "next");
});
afterAll(async () => {
  if (bucket !== undefined) await terminate(bucket);
  await user.remove();
});

let boots: string;

test("the last release makes a healthy site", async () => {
  await type(`npx --allow-git=root git+${user.url}#last init hv1 hv2 --yes`);
  // The lab's flake has replaced that of init, with this input.
  const input = `  inputs.pulumi-microvm.url = "git+${user.url}?rev=${commits.last}";\n`;
  writeFileSync(at("flake.nix"), readFileSync(at("flake.nix"), "utf8").replace("\n", `\n${input}`));
  for (const name of EDITED) appendFileSync(at(name), EDIT);
  const keys = Object.entries(BACKUP_KEYS).map((one) => one.join("="));
  await type(
    "nix flake lock --extra-experimental-features 'nix-command flakes'",
    `${keys.join(" ")} ${CLI} backup setup ${BUCKET_ADDRESS} --no-deploy`,
    COMMIT,
    `${CLI} up --yes`,
    `${CLI} backup`,
    `${CLI} status`,
  );
  boots = await bootIds();
});

test("one command upgrades the repository, keeps the edits, and names the steps", async () => {
  const text = await type(`npx --yes --allow-git=root git+${user.url}#next upgrade`);
  expect(text).toMatch(/package +vendor\/pulumi-microvm\.tgz/);
  expect(text).toMatch(/Copy hosts\/NAME\.nix .* to hv1 and hv2/);
  expect(text).not.toContain("backupPassphrase");
  expect(readFileSync(at("flake.lock"), "utf8")).toContain(commits.next);
  for (const name of EDITED) expect(readFileSync(at(name), "utf8")).toContain(EDIT);
  await type(COMMIT);
  expect(await type(`${CLI} upgrade next`, "git diff --exit-code HEAD")).toContain("already has");
});

test("until the first up, status has a note and no fault", async () => {
  const text = await type(`${CLI} status`);
  expect(text).toContain("An earlier release has deployed this stack");
  expect(text).not.toContain("Not read");
});

test("plain pulumi refuses the modules of the last release, and upgrade mends that", async () => {
  await type("git checkout HEAD~ -- flake.nix flake.lock");
  const refused = await user.shell([`${PULUMI} preview`]);
  expect(refused.code).not.toBe(0);
  expect(refused.text).toContain("is not the release that npm has installed");
  expect(await type(`${CLI} upgrade`)).toMatch(/modules +flake\.nix, flake\.lock/);
  await type(COMMIT);
});

test("one up finishes it, without a restart, and the preview is then empty", async () => {
  await type(`${CLI} up --yes`, `${PULUMI} preview --expect-no-changes`);
  expect(await type(`${CLI} status`)).not.toContain("earlier release");
  expect(await bootIds()).toBe(boots);
});
