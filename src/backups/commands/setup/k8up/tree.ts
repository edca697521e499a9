/**
 * The files of K8up that releases up to 0.17.0 wrote into a GitOps tree.
 *
 *     clusters/prod/claim-backups.yaml   a Kustomization for K8up, and one for each namespace
 *     claim-backups/prod/operator/       K8up itself
 *     claim-backups/prod/namespace/      the Schedule, and the credentials of the bucket
 *     claim-backups/prod/check/          the daily check, and the URL of the monitor
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { isScalar, isSeq, parseDocument } from "yaml";
import { tryReadFile } from "../../../../base/files";
import { gitOutput } from "../../../../base/git";
import { shownPath } from "../../../../base/project";
import { siteFilesByStack } from "../../../../base/stackFiles";
import { ownProjectCommand } from "../../../../contract/commands";
import { errorText, unlessThrown } from "../../../../contract/errors";
import { list } from "../../../../contract/plural";
import { parseGoYamlDocuments } from "../../../../gitops/tree/goYaml";
import { isJsonMap } from "../../../../gitops/tree/json";
import type { JsonMap } from "../../../../gitops/tree/json";
import { findK8upFiles } from "../../../gitops/k8up";
import type { BackupFilePaths } from "../../../gitops/k8up";
import type { SiteModel } from "../../../../site/model";
import { loadStackSite } from "../../../../site/stack";
import type { StackSite } from "../../../../site/stack";
import { CliError, EXIT, failUsage } from "../../../../commands/terminal/errors";
import type { Terminal } from "../../../../commands/terminal/terminal";

const SUBJECT = "Remove K8up: the workers make the backups now";
const LEFT_TO_OWNER = `warning: the next up removes K8up. Its backups stay in the bucket.
  Your own Schedules, and a pod's k8up.io/backupcommand, then no longer run. If the PVC of such
  a pod has k8up.io/backup: "false", remove that: a backup is now safe for a running database.
  Afterwards, delete what Flux leaves: the jobs with the label k8upjob, which hold PVCs, and the
  CRDs of k8up.io. If a Schedule stays, remove its finalizers.`;

export const readObjects = (file: string): JsonMap[] =>
  parseGoYamlDocuments(tryReadFile(file) ?? "").filter(isJsonMap);

/** The kustomization.yaml of a directory. Without one, Flux applies all files there. */
export const findKustomizeFile = (directory: string): string | undefined =>
  ["kustomization.yaml", "kustomization.yml", "Kustomization"]
    .map((name) => join(directory, name))
    .find((file) => existsSync(file));

/** Commits their removal, and nothing else. */
export async function removeK8upFromTree(
  terminal: Terminal,
  stackSite: StackSite,
  site: SiteModel,
): Promise<void> {
  const paths = findK8upFiles(site.gitOps);
  if (paths === undefined) return;
  const waiting = listOtherUsers(stackSite, paths);
  if (waiting.length > 0) {
    const commands = waiting.map((one) => ownProjectCommand(`backup setup --no-deploy -s ${one}`));
    failUsage(
      `K8up's files also have the settings of ${list(waiting)}`,
      ["Move those too, and repeat the command:", ...commands].join("\n"),
    );
  }
  const index = findKustomizeFile(dirname(paths.list));
  const own = [paths.list, ...[paths.operator, paths.schedule, paths.check].map(dirname)];
  const removed = own.filter((path) => existsSync(path));
  const changed = index === undefined ? removed : [...removed, index];
  const git = (...words: string[]): Promise<string> =>
    gitOutput(site.gitOps?.tree?.directory ?? "", ["--literal-pathspecs", ...words]);
  const edited = (await git("status", "--porcelain", "--", ...changed)).trimEnd();
  if (edited !== "") {
    failUsage(`K8up's files have uncommitted changes:\n${edited}`, "Commit them, or discard them.");
  }
  try {
    if (index !== undefined) removeResource(index, basename(paths.list));
    await git("rm", "-r", "--quiet", "--", ...removed);
    await git("commit", "--quiet", "--only", `--message=${SUBJECT}`, "--", ...changed);
  } catch (error) {
    await git("checkout", "HEAD", "--", ...changed);
    const what = `Git has not committed the removal of K8up: ${errorText(error)}`;
    throw new CliError(what, EXIT.failed, "Correct that.");
  }
  terminal.print(`Committed the removal of K8up from ${shownPath(dirname(paths.list))}`);
  terminal.note(LEFT_TO_OWNER);
}

/** The other stacks that have these files, and no bucket yet. */
function listOtherUsers(own: StackSite, paths: BackupFilePaths): string[] {
  const { project = "." } = own;
  return [...siteFilesByStack(project)].flatMap(([stack, file]) => {
    if (stack === own.stack || shownPath(file) === shownPath(own.file)) return [];
    const other = unlessThrown(() => loadStackSite({ file, stack, project }).model);
    const hasFiles = findK8upFiles(other?.gitOps)?.list === paths.list;
    return hasFiles && other?.cluster?.backup?.bucket === undefined ? stack : [];
  });
}

function removeResource(file: string, name: string): void {
  const document = parseDocument(readFileSync(file, "utf8"));
  const resources = document.get("resources");
  if (!isSeq(resources)) return;
  resources.items = resources.items.filter(
    (item) => !isScalar(item) || join(String(item.value)) !== name,
  );
  writeFileSync(file, document.toString({ lineWidth: 0 }));
}
