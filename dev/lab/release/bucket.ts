/**
 * Records the bucket of a release, in the folder `bucket` of its recording. The site is that of
 * `npm run lab`, with real pods. Its backups have:
 *
 *     shop/notes    two backups, with "first" and "second" in the file `note`
 *     shop/photos   one of a former volume and one of the present one, with that word in `photo`
 *     the cluster   one backup, with `RECORDED_MARKS` in its tags
 */
import { spawn } from "node:child_process";
import { appendFileSync, cpSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { SITE_REPOSITORY_END } from "../../../src/backups/contract/backups";
import { VM_MARKS_ANNOTATION } from "../../../src/recovery/contract/vmMarks";
import { attempt, failure, run } from "../../support/command";
import { step, waitFor } from "../../support/progress";
import { inOperator } from "../machines/network";
import { labStack, releaseSource, stateDirectory } from "../paths";
import { labEnvironment } from "../stack/environment";
import { BACKUP_KEYS, objectStoreCommand } from "../standIns/objectStore";
import type { Recording } from "./recording";
import { withoutPositions } from "./stored";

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

/** Starts an S3 server. Returns the function that ends it. */
export async function serveRecordedBucket(): Promise<() => void> {
  const { command, env } = await objectStoreCommand(STORE, SERVER, BUCKET);
  const [program = "", ...words] = inOperator(command);
  const server = spawn(program, words, { env, stdio: "ignore" });
  return () => void server.kill();
}

/** Runs a command of the operator in the checkout, and returns its standard output. */
function operate(checkout: string, ...command: string[]): Promise<string> {
  const env = { ...labEnvironment(), ...BACKUP_KEYS };
  return run(inOperator(command), { cwd: checkout, env, timeoutSeconds: 1800 });
}

export async function fillBucket(checkout: string): Promise<void> {
  const kubectl = (...words: string[]): Promise<string> => operate(checkout, "kubectl", ...words);
  const program = (...words: string[]): Promise<string> =>
    step(words.join(" "), () => operate(checkout, "pulumi-microvm", "--stack", labStack, ...words));
  const write = (app: string, file: string, text: string): Promise<void> =>
    waitFor(`the app ${app}`, 600, async () => {
      const script = `echo ${text} >/${app}/${file}`;
      const command = ["kubectl", "exec", "-n", "shop", `deploy/${app}`, "--", "sh", "-c", script];
      const answer = await attempt(inOperator(command), { env: labEnvironment() });
      return answer.code === 0 ? undefined : failure(command, answer);
    });

  const apps = join(checkout, TREE, "apps");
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

/** Also records what opens the bucket. The passphrase of the settings is the lab's. */
export async function recordBucket(checkout: string, recording: Recording): Promise<void> {
  const secret = async (...command: string[]): Promise<string> =>
    (await operate(checkout, ...command, "--stack", labStack)).trim();
  recording.writeJson("bucket/access.json", {
    repository: `pulumi-microvm.${labStack}`,
    password: await secret("pulumi-microvm", "pvc", "password"),
    ageKey: await secret("pulumi", "config", "get", "ageKey"),
  });
  const state = await secret("pulumi", "stack", "export", "--show-secrets");
  recording.writeJson(BUCKET_STATE, stateOfBackups(state.replaceAll(checkout, "/tmp/site")));
  const copies = { "site.yaml": SITE, "settings.yaml": `Pulumi.${labStack}.yaml` };
  for (const [name, file] of Object.entries(copies)) {
    recording.write(`bucket/${name}`, readFileSync(join(checkout, file), "utf8"));
  }
  const bundle = ["bundle", "create", recording.at("bucket/gitops.bundle"), "--all"];
  await run(["git", "-C", join(checkout, TREE), ...bundle]);
  const objects = join(STORE, "objects", BUCKET);
  // The lab's project is the checkout, so the backup of the site would have all of our history.
  const excluded = ["--exclude=.sgwtmp", `--exclude=*${SITE_REPOSITORY_END}`];
  await run(["tar", "-czf", recording.at(REPOSITORIES), ...excluded, "-C", objects, "."]);
  // `backup setup` has written the bucket into it.
  await run(["git", "-C", checkout, "checkout", "--", SITE]);
}

const exported = z.object({
  deployment: z.object({ resources: z.array(z.looseObject({ type: z.string() })) }),
});

function stateOfBackups(json: string): z.infer<typeof exported> {
  const { resources } = exported.parse(JSON.parse(json, withoutPositions)).deployment;
  const types = ["microvm:index:Backups", "microvm:index:SiteBackup"];
  return { deployment: { resources: resources.filter(({ type }) => types.includes(type)) } };
}

const access = z.object({ repository: z.string(), password: z.string(), ageKey: z.string() });

/** Writes the recorded bucket into a new directory. `repository` is that of the PVCs there. */
export async function unpackRecordedBucket(
  recording: Recording,
  directory: string,
): Promise<z.infer<typeof access>> {
  mkdirSync(directory);
  await run(["tar", "-xzf", recording.at(REPOSITORIES), "--no-same-owner", "-C", directory]);
  const recorded = recording.readJson("bucket/access.json", access);
  return { ...recorded, repository: join(directory, recorded.repository) };
}
