/** Lets `up` commit the backups of new namespaces, and remove those of deleted ones. */
import { gitOutput } from "../../../base/git";
import { NEW_BUCKET_KEYS } from "../../../contract/fluxPlanText";
import { readNotices } from "../../../contract/notices";
import { list } from "../../../contract/plural";
import { backupFilePaths } from "../../../site/gitops/backups";
import type { GitOpsTreeModel } from "../../../site/gitops/model";
import type { TreeAmendment } from "../../deploy/up";
import { readCiWorkflowRun } from "../../forge/environment";
import { readSiteQuietly } from "../../stack/site";
import { errorText } from "../../terminal/errors";
import { wasInterrupted } from "../../terminal/interrupt";
import type { StackFlags } from "../../terminal/target";
import type { Terminal } from "../../terminal/terminal";

/** Undefined if it commits nothing. The warnings of the plan then say what is missing. */
export async function commitBackupsOfNewApps(
  terminal: Terminal,
  flags: StackFlags,
  notices: string,
): Promise<TreeAmendment | undefined> {
  const mismatches = readNotices(notices)("backupMismatch");
  const named = mismatches.flatMap((one) => (one.repair === "add" ? one.namespaces : []));
  const dropped = mismatches.flatMap((one) => (one.repair === "remove" ? one.namespaces : []));
  if (named.length + dropped.length === 0 || isInCi(process.env)) return undefined;
  try {
    const { addBackupsToTree, requireTree } = await import("./tree.js");
    const site = await readSiteQuietly(terminal, flags);
    // A temporary cluster tests the commit that it was given.
    if (site.copies !== undefined) return undefined;
    const { tree } = requireTree(site);
    await refuseEditedBackups(tree);
    const subject = describeChange(named, dropped);
    const { isCommitted } = await addBackupsToTree(terminal, flags, { named, dropped, subject });
    if (!isCommitted) return undefined;
    const commit = await readHead(tree);
    terminal.print(`Committed: ${subject}`);
    // A plan that could not ask the cluster lacks this line.
    const hasGaps = readNotices(notices)("flux").some(({ unread }) => unread.length > 0);
    if (hasGaps && named.length > 0) terminal.print(`${NEW_BUCKET_KEYS}: ${list(named)}`);
    return {
      reminder: `Push the new commit to your Git server: ${subject}`,
      undo: () => undoCommit(terminal, tree, commit),
    };
  } catch (error) {
    if (wasInterrupted()) throw error;
    terminal.note(`warning: the backups in the tree stay as they are: ${errorText(error)}`);
    return undefined;
  }
}

/** A commit of a job would reach only the cluster, and the next job would lack it. */
const isInCi = (env: NodeJS.ProcessEnv): boolean =>
  !["", "false", "0"].includes(env["CI"] ?? "") || readCiWorkflowRun(env).commit !== "";

function describeChange(added: readonly string[], dropped: readonly string[]): string {
  if (added.length === 0) return `End the backups of ${list(dropped)}`;
  const start = `Back up the PVCs in ${list(added)}`;
  return dropped.length === 0 ? start : `${start}, and no longer in ${list(dropped)}`;
}

/** The commit would take along an edit that was made during the preview, and its undo lose it. */
async function refuseEditedBackups(tree: GitOpsTreeModel): Promise<void> {
  const paths = Object.values(backupFilePaths(tree));
  const query = ["--literal-pathspecs", "status", "--porcelain", "--", ...paths];
  if ((await gitOutput(tree.directory, query)).trim() === "") return;
  throw new Error("their files have uncommitted changes");
}

const readHead = async ({ directory }: GitOpsTreeModel): Promise<string> =>
  (await gitOutput(directory, ["rev-parse", "HEAD"])).trim();

/** `--keep` refuses to touch a file that the user has edited meanwhile. */
async function undoCommit(
  terminal: Terminal,
  tree: GitOpsTreeModel,
  commit: string,
): Promise<void> {
  try {
    if ((await readHead(tree)) !== commit) throw new Error("it is no longer the last one");
    await gitOutput(tree.directory, ["reset", "--quiet", "--keep", `${commit}^`]);
    terminal.note("The commit for the backups is undone.");
  } catch (error) {
    terminal.note(`The commit ${commit.slice(0, 12)} for the backups stays: ${errorText(error)}`);
  }
}
