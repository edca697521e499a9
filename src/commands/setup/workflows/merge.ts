/**
 * Merges the changes of the template into a user's workflow, as Git merges a branch.
 *
 * An example: a user has revision 1 of `destroy.yml`, with another runner and a further secret. The
 * released file of that revision is the common base. The result has what the template has changed
 * since, the runner and the secret.
 *
 * The base comes from the project's package, which `upgrade` replaces last. If that has another
 * revision, nothing tells an edit from a change of the template, so each difference is a conflict.
 */
import { writeFileSync } from "node:fs";
import { join, parse } from "node:path";
import { tryReadFile } from "../../../base/files";
import { runGit } from "../../../base/git";
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { CliError, EXIT } from "../../terminal/errors";
import { templateDir, templateForStack } from "../init/repository";
import { workflowRevision } from "./installed";
import type { InstalledWorkflow } from "./installed";

/** The setting `runs-on`, also if its value is in further lines. */
const RUNS_ON = /^( +)runs-on:.*(?:\n\1(?: +|- )\S.*)*/m;
const STACK = /^ +STACK: (?:\$\{\{ (?:vars\.SITE_STACK \|\| )?)?["']?([\w.-]+)(?:["']| *#| *$)/m;
/** Up to this exit code, `git merge-file` returns the number of conflicts. */
const MOST_CONFLICTS = 127;

export interface MergedWorkflow {
  text: string;
  hasConflicts: boolean;
}

export async function mergeWorkflow(
  project: string,
  { file, text, origin, template }: InstalledWorkflow,
): Promise<MergedWorkflow> {
  const own = text.replaceAll("\r\n", "\n");
  const isCopy = parse(file).name !== parse(origin).name;
  const installed = templateDir(join(project, "node_modules", "pulumi-microvm"));
  const released = tryReadFile(join(installed, origin)) ?? "";
  const base = workflowRevision(released) === workflowRevision(own) ? released : "";
  const merged = await mergeTexts({
    yours: own,
    base: withOwnSettings(base, own, isCopy),
    template: withOwnSettings(template, own, isCopy),
  });
  return own === text ? merged : { ...merged, text: merged.text.replaceAll("\n", "\r\n") };
}

/**
 * Gives a template the stack and the runner of the user's file, so that these cause no conflict.
 * A copy under another name is for another stack, which the common variable must not replace.
 */
function withOwnSettings(template: string, own: string, isCopy: boolean): string {
  const { content } = templateForStack(template, STACK.exec(own)?.[1] ?? "prod");
  const text = isCopy ? content.replaceAll("vars.SITE_STACK || ", "") : content;
  const setting = RUNS_ON.exec(own)?.[0];
  const label = /^ +runs-on: ([\w.-]+)$/.exec(setting ?? "")?.[1];
  return text.replace(RUNS_ON, (ours) =>
    label === undefined ? (setting ?? ours) : ours.replace("ubuntu-latest", label),
  );
}

/** The conflict markers show the names of the texts. */
function mergeTexts(texts: Record<"yours" | "base" | "template", string>): Promise<MergedWorkflow> {
  return withPrivateDirectory(async (directory) => {
    for (const [name, text] of Object.entries(texts)) writeFileSync(join(directory, name), text);
    const args = ["merge-file", "--stdout", "yours", "base", "template"];
    const { code, stdout, stderr } = await runGit(directory, args);
    if (code < 0 || code > MOST_CONFLICTS || stdout === "") {
      throw new CliError(`git merge-file failed: ${stderr.trim()}`, EXIT.failed);
    }
    return { text: stdout, hasConflicts: code > 0 };
  });
}
