/** The lab's GitOps tree, which is lab/gitops with Flux's own manifests, and Gitea's chart. */
import { spawn } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { makeOnce } from "../../support/cache";
import { attempt, failure, run } from "../../support/command";
import { labEnvironment } from "../stack/environment";
import { awaitAddOn } from "../kubernetes/background";
import { inOperator } from "../machines/network";
import { labSource, stateDirectory } from "../paths";
import { waitFor } from "../../support/progress";
import { recordProcess, runningProcess, stopProcess } from "../machines/state";

/** As in stacks/lab.yaml. */
const CHART_PORT = 18_878;
const CHART_SERVER = "chart repository";

/** In the tree. */
const GOTK = join("clusters", "lab", "flux-system", "gotk-components.yaml");

/** Writes the tree into a directory. Waits until Flux is built: its modules have the CRDs. */
export async function writeGitOpsTree(directory: string): Promise<void> {
  const flux = await awaitAddOn("flux");
  mkdirSync(directory, { recursive: true });
  cpSync(join(labSource, "gitops"), directory, { recursive: true });
  mkdirSync(join(directory, GOTK, ".."), { recursive: true });
  writeFileSync(join(directory, GOTK), gotkComponents(flux));
}

/** Makes a Git repository with the tree as its first commit, unless the directory exists. */
export async function ensureGitOpsRepository(directory: string): Promise<void> {
  await makeOnce(directory, async (partial) => {
    await writeGitOpsTree(partial);
    const git = (...words: string[]): Promise<string> => run(["git", "-C", partial, ...words]);
    await git("init", "--quiet", "--initial-branch=main");
    await git("config", "user.name", "lab");
    await git("config", "user.email", "lab@example.org");
    await git("add", "--all");
    await git("commit", "--quiet", "--no-gpg-sign", "--message=The lab's tree");
  });
}

/** Serves Gitea's chart on the operator's loopback until the lab is removed. */
export async function ensureChartRepository(): Promise<void> {
  const charts = join(stateDirectory, "charts");
  const options = { env: labEnvironment() };
  const chart = join(labSource, "gitops", "charts", "gitea");
  await run(["helm", "package", chart, "--destination", charts], options);
  await run(["helm", "repo", "index", charts], options);
  if (runningProcess(CHART_SERVER) !== undefined) return;
  const server = [process.execPath, join(labSource, "standIns", "chartRepository.mjs")];
  const [program = "", ...words] = inOperator([...server, charts, String(CHART_PORT)]);
  const started = spawn(program, words, { detached: true, stdio: "ignore" });
  started.unref();
  recordProcess(CHART_SERVER, started.pid);
  const index = `http://127.0.0.1:${CHART_PORT}/index.yaml`;
  const ask = inOperator(["curl", "--fail", "--silent", "--noproxy", "*", index]);
  await waitFor("the lab's chart repository", 60, async () => {
    const answer = await attempt(ask);
    return answer.code === 0 ? undefined : failure(ask, answer);
  });
}

export const stopChartRepository = (): Promise<void> => stopProcess(CHART_SERVER, 5);

/** CRDs first, as in the file that `flux install --export` prints. */
function gotkComponents(flux: string): string {
  const crds = join(flux, "crds");
  const files = readdirSync(crds, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith(".yaml"))
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
  const controllers = join(labSource, "flux", "controllers.yaml");
  return [...files, controllers].map((file) => document(readFileSync(file, "utf8"))).join("---\n");
}

const document = (text: string): string => `${text.replace(/^---\n/, "").trimEnd()}\n`;
