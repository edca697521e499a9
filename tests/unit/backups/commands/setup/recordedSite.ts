/** The site that 8f1316b0 has set backups up for, with stand-ins for the programs and the steps. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { parse } from "yaml";
import { z } from "zod";
import { Recording } from "../../../../../dev/lab/release/recording";
import { backUpEverything } from "../../../../../src/backups/commands/all";
import { pvcCheckCommand } from "../../../../../src/backups/commands/pvcs/command";
import { upCommand } from "../../../../../src/commands/deploy/up";
import { setStackSecret, setStackValue } from "../../../../../src/commands/pulumi/config";
import { withStackCluster } from "../../../../../src/commands/stack/cluster";
import { withClusterApi } from "../../../../../src/pvcs/commands/releasedVolumes";
import { messageWithRemedy } from "../../../../../src/commands/terminal/errors";
import { place, run, useStandIns } from "../../../cli/standIns";
import { FakeApi } from "../../../clients/kube/fakeApi";

const recording = new Recording("8f1316b0");
export const AGE_KEY = recording.readJson(
  "bucket/access.json",
  z.object({ ageKey: z.string() }),
).ageKey;
export const SITE = "stacks/lab.yaml";
export const SETTINGS = "Pulumi.lab.yaml";
export const TREE = ".site/gitops";

const SOPS = `for file; do :; done
if grep -q backup-ping "$file"
then entries='"site.lab": "https://monitor.example.org/1", "site.other": "x"'
else entries='"RESTIC_PASSWORD": "old password",
  "AWS_ACCESS_KEY_ID": "old id", "AWS_SECRET_ACCESS_KEY": "old key"'
fi
echo "{ \\"kind\\": \\"Secret\\", \\"stringData\\": { $entries } }"`;

export const read = (name: string): string => readFileSync(place(name), "utf8");
export const git = (...args: string[]): string =>
  execFileSync("git", args, { cwd: place(TREE), env: process.env, encoding: "utf8" });

export function writeProgram(name: string, script: string): void {
  writeFileSync(place(name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
}

const OPENS = `echo '{ "id": "present" }'`;

/** The exit codes are those of restic: 10 without a repository, and 12 for a wrong password. */
export function resticEnds(open = OPENS, create = "exit 0", reopen = OPENS): void {
  const calls = place("restic-calls");
  writeFileSync(calls, "");
  writeProgram(
    "restic",
    `echo "$* $RESTIC_REPOSITORY." >>'${calls}'
    case $1 in
      version) echo restic 0.18.1 ;;
      cat) if grep -qxF "init $RESTIC_REPOSITORY." '${calls}'; then ${reopen}; else ${open}; fi ;;
      init) ${create} ;;
    esac`,
  );
}

/** Replaces text in a file of the tree, and commits it. */
export function edit(file: string, old: string | RegExp, text: string): void {
  const path = place(`${TREE}/${file}`);
  const before = existsSync(path) ? readFileSync(path, "utf8") : "";
  expect(before).toMatch(old);
  writeFileSync(path, before.replace(old, text));
  git("add", ".");
  git("commit", "--quiet", "--allow-empty", "--message=edit");
}

export const backupKeys = (): unknown =>
  z.object({ cluster: z.object({ backup: z.unknown().optional() }) }).parse(parse(read(SITE)))
    .cluster.backup;

export const world: { secrets: Record<string, string>; steps: string[]; api: FakeApi } = {
  secrets: {},
  steps: [],
  api: new FakeApi(),
};

export async function setUp(...words: string[]) {
  const config = Object.entries(world.secrets).map(([key, value]) => [`site:${key}`, { value }]);
  writeFileSync(place("config"), JSON.stringify(Object.fromEntries(config)));
  world.steps = [];
  const { code, out, failure } = await run("-s", "lab", "backup", "setup", ...words);
  return { code, out: failure === undefined ? out : `${out}\n${messageWithRemedy(failure)}` };
}

/** For the top of a test file, which must mock the modules of the steps. */
export function useRecordedSite(): void {
  useStandIns();
  beforeEach(() => {
    for (const one of ["stacks", ".site"]) rmSync(place(one), { recursive: true, force: true });
    mkdirSync(place("stacks"));
    writeFileSync(place("Pulumi.yaml"), "name: site\n");
    writeFileSync(place(SITE), recording.read("bucket/site.yaml"));
    execFileSync("git", ["clone", "--quiet", recording.at("bucket/gitops.bundle"), place(TREE)]);
    git("config", "user.name", "test");
    git("config", "user.email", "test@example.org");
    writeProgram("sops", SOPS);
    writeFileSync(place(SETTINGS), "encryptionsalt: salt\n");
    process.env["PULUMI_CONFIG_PASSPHRASE"] = "a good passphrase";
    resticEnds();
    Object.assign(world, { secrets: { ageKey: AGE_KEY }, api: new FakeApi() });

    const steps = { up: upCommand, backups: backUpEverything, check: pvcCheckCommand };
    for (const [name, step] of Object.entries(steps)) {
      const succeed = () => Promise.resolve(world.steps.push(name) && 0);
      jest.mocked(step).mockReset().mockImplementation(succeed);
    }
    for (const set of [setStackSecret, setStackValue]) {
      jest
        .mocked(set)
        .mockReset()
        .mockImplementation((_, key, value) => {
          world.secrets[key] = value;
          return Promise.resolve();
        });
    }
    const context = { deadline: Infinity, signal: new AbortController().signal };
    jest
      .mocked(withStackCluster)
      .mockImplementation((_, __, work) => work({ context, caFingerprint: "ca" }));
    jest.mocked(withClusterApi).mockImplementation((_, __, work) => work(world.api));
  });
}
