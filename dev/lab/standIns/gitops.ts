/** The lab's GitOps tree, which is lab/gitops with Flux's own manifests, and Gitea's chart. */
import { cpSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { makeOnce } from "../../support/cache";
import { run } from "../../support/command";
import { labEnvironment } from "../stack/environment";
import { awaitAddOn } from "../install/background";
import { labSource, stateDirectory } from "../paths";
import { stopProcess } from "../machines/state";
import { ensureServer } from "./server";

/** As in stacks/lab.yaml. */
const CHART_PORT = 18_878;
const CHART_SERVER = "chart repository";

/** In the tree. */
const GOTK = join("clusters", "lab", "flux-system", "gotk-components.yaml");

/**
 * Writes the tree into a directory. Waits until Flux is built: its modules have the CRDs. With real
 * pods, the example app has a claim and a Service.
 */
export async function writeGitOpsTree(directory: string, hasRealPods = false): Promise<void> {
  const flux = await awaitAddOn("flux");
  mkdirSync(directory, { recursive: true });
  cpSync(join(labSource, "gitops"), directory, { recursive: true });
  if (hasRealPods)
    cpSync(join(labSource, "pods", "hello.yaml"), join(directory, "apps/hello.yaml"));
  mkdirSync(join(directory, GOTK, ".."), { recursive: true });
  writeFileSync(join(directory, GOTK), gotkComponents(flux));
}

/** Makes a Git repository with the tree as its first commit, unless the directory exists. */
export async function ensureGitOpsRepository(
  directory: string,
  hasRealPods = false,
): Promise<void> {
  await makeOnce(directory, async (partial) => {
    await writeGitOpsTree(partial, hasRealPods);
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
  const index = `http://127.0.0.1:${CHART_PORT}/index.yaml`;
  await ensureServer(CHART_SERVER, ["chartRepository.mjs", charts, String(CHART_PORT)], index);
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
