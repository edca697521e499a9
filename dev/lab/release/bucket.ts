/**
 * Records the bucket of a release, in the folder `bucket` of its recording. The site is that of
 * `npm run lab`, with real pods. Its backups have:
 *
 *     shop/notes    two backups, with "first" and "second" in the file `note`
 *     shop/photos   one of a former volume and one of the present one, with that word in `photo`
 *     the cluster   one backup, with `RECORDED_MARKS` in its tags
 *     the site      the repository of `makeOwnersProject`
 */
import { spawn } from "node:child_process";
import { appendFileSync, cpSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { VM_MARKS_ANNOTATION } from "../../../src/recovery/contract/vmMarks";
import { attempt, failure, run } from "../../support/command";
import { step, waitFor } from "../../support/progress";
import { inOperator } from "../machines/network";
import { labStack, releaseSource, stateDirectory } from "../paths";
import { labEnvironment } from "../stack/environment";
import { BACKUP_KEYS, objectStoreCommand } from "../standIns/objectStore";
import { Project } from "./project";
import type { Recording } from "./recording";
import { withoutPositions } from "./stored";

export const ACCESS = "bucket/access.json";
export const REPOSITORIES = "bucket/repositories.tar.gz";
/** The resources that only a site with a bucket has. */
export const BUCKET_STATE = "bucket/state.json";
/** The site has no such VMs, so nothing is abandoned. */
export const RECORDED_MARKS = "kc9@1798977600,kw9@1798977600=1798000000";

const SERVER = "198.18.0.1:7071";
const BUCKET = "backups";
const STORE = join(stateDirectory, "backup-store");
const TREE = ".site/gitops";
const SITE = "stacks/lab.yaml";
const SETTINGS = `Pulumi.${labStack}.yaml`;
const PROJECT_NAME = "pulumi-microvm";
const AUTHOR = ["-c", "user.name=lab", "-c", "user.email=lab@example.org"];

/** Starts an S3 server. Returns the function that ends it. */
export async function serveRecordedBucket(): Promise<() => void> {
  const { command, env } = await objectStoreCommand(STORE, SERVER, BUCKET);
  const [program = "", ...words] = inOperator(command);
  const server = spawn(program, words, { env, stdio: "ignore" });
  return () => void server.kill();
}

/**
 * Takes the lab's stack into a small repository, and returns its directory. The lab's own project
 * is the checkout, so the backup of that site would have all of our history.
 */
export async function makeOwnersProject(checkout: string): Promise<string> {
  const project = await Project.make(join(stateDirectory, "owner"), checkout, PROJECT_NAME);
  for (const path of [SITE, SETTINGS, TREE]) {
    cpSync(join(checkout, path), project.at(path), { recursive: true });
  }
  project.write(SITE, project.read(SITE).replace("path:../dev/lab/flake", "path:../flake"));
  const git = (...words: string[]): Promise<string> => operate(project.directory, "git", ...words);
  await git("init", "--quiet", "--initial-branch=main");
  await git("add", "Pulumi.yaml", "package.json", "index.js", SITE, SETTINGS);
  await git(...AUTHOR, "commit", "--quiet", "--no-gpg-sign", "--message=Add the site");
  return project.directory;
}

/** Runs a command of the operator in the project, and returns its standard output. */
function operate(project: string, ...command: string[]): Promise<string> {
  const env = { ...labEnvironment(), ...BACKUP_KEYS };
  return run(inOperator(command), { cwd: project, env, timeoutSeconds: 1800 });
}

export async function fillBucket(project: string): Promise<void> {
  const kubectl = (...words: string[]): Promise<string> => operate(project, "kubectl", ...words);
  const program = (...words: string[]): Promise<string> =>
    step(words.join(" "), () => operate(project, "pulumi-microvm", "--stack", labStack, ...words));
  const write = (app: string, file: string, text: string): Promise<void> =>
    waitFor(`the app ${app}`, 600, async () => {
      const script = `echo ${text} >/${app}/${file}`;
      const command = ["kubectl", "exec", "-n", "shop", `deploy/${app}`, "--", "sh", "-c", script];
      const answer = await attempt(inOperator(command), { env: labEnvironment() });
      return answer.code === 0 ? undefined : failure(command, answer);
    });

  const apps = join(project, TREE, "apps");
  cpSync(join(releaseSource, "shop.yaml"), join(apps, "shop.yaml"));
  appendFileSync(join(apps, "kustomization.yaml"), "  - shop.yaml\n");
  await run(["git", "-C", apps, "add", "."]);
  await run(["git", "-C", apps, "commit", "--no-gpg-sign", "--message=Add the shop"]);
  await program("up", "--yes");
  await write("notes", "note", "first");
  await write("photos", "photo", "former");
  await kubectl("annotate", "namespace", "kube-system", `${VM_MARKS_ANNOTATION}=${RECORDED_MARKS}`);
  await program("backup", "setup", `s3:http://${SERVER}/${BUCKET}`, "--yes");

  await kubectl("delete", "-n", "shop", "pvc/photos", "deploy/photos");
  const again = `reconcile.fluxcd.io/requestedAt=${Date.now()}`;
  await kubectl("annotate", "--overwrite", "-n", "flux-system", "kustomization/apps", again);
  await write("photos", "photo", "present");
  await write("notes", "note", "second");
  await program("pvc", "backup", "shop");
}

/** Also records what opens the bucket. */
export async function recordBucket(project: string, recording: Recording): Promise<void> {
  const secret = async (...command: string[]): Promise<string> =>
    (await operate(project, ...command, "--stack", labStack)).trim();
  recording.writeJson(ACCESS, {
    repository: `${PROJECT_NAME}.${labStack}`,
    password: await secret("pulumi-microvm", "pvc", "password"),
    ageKey: await secret("pulumi", "config", "get", "ageKey"),
    passphrase: labEnvironment()["PULUMI_CONFIG_PASSPHRASE"],
  });
  const state = await secret("pulumi", "stack", "export", "--show-secrets");
  recording.writeJson(BUCKET_STATE, stateOfBackups(state.replaceAll(project, "/tmp/site")));
  const copies = { "site.yaml": SITE, "settings.yaml": SETTINGS };
  for (const [name, file] of Object.entries(copies)) {
    recording.write(`bucket/${name}`, readFileSync(join(project, file), "utf8"));
  }
  const bundle = ["bundle", "create", recording.at("bucket/gitops.bundle"), "--all"];
  await run(["git", "-C", join(project, TREE), ...bundle]);
  const objects = join(STORE, "objects", BUCKET);
  await run(["tar", "-czf", recording.at(REPOSITORIES), "--exclude=.sgwtmp", "-C", objects, "."]);
}

const exported = z.object({
  deployment: z.object({ resources: z.array(z.looseObject({ type: z.string() })) }),
});

function stateOfBackups(json: string): z.infer<typeof exported> {
  const { resources } = exported.parse(JSON.parse(json, withoutPositions)).deployment;
  const types = ["Backups", "SiteBackup", "FirstBackups"].map((name) => `microvm:index:${name}`);
  return { deployment: { resources: resources.filter(({ type }) => types.includes(type)) } };
}

export const recordedAccess = z.object({
  repository: z.string(),
  password: z.string(),
  ageKey: z.string(),
  /** Absent if the recording lacks the backup of the site. */
  passphrase: z.string().optional(),
});

/** Writes the recorded bucket into a new directory. `repository` is that of the PVCs there. */
export async function unpackRecordedBucket(
  recording: Recording,
  directory: string,
): Promise<z.infer<typeof recordedAccess>> {
  mkdirSync(directory);
  await run(["tar", "-xzf", recording.at(REPOSITORIES), "--no-same-owner", "-C", directory]);
  const recorded = recording.readJson(ACCESS, recordedAccess);
  return { ...recorded, repository: join(directory, recorded.repository) };
}
