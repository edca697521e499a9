/** `pulumi-microvm validate`: checks the site file, its GitOps tree and its flake. */
import { explainFullDisk } from "../../base/fullDisk";
import { isSiteModule } from "../../base/project";
import { FORGOTTEN_HOST_REMEDY } from "../../base/remedies";
import { plural } from "../../contract/plural";
import { SiteError, formatSiteIssue } from "../../site/parse/issues";
import type { StackSite } from "../../site/stack";
import { deployedModels } from "../../site/stack";
import { siteTraits } from "../../site/traits";
import { resolveStack } from "../pulumi/selection";
import {
  evaluateFlake,
  siteFromArg,
  readWholeSite,
  siteFile,
  siteFindingsError,
} from "../stack/site";
import { checkGitTree } from "../stack/tree";
import { checkSiteTypes, warnOfSiteTypes } from "../stack/typeCheck/issues";
import { CliError, EXIT, errorText, isFindingError, messageWithRemedy } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import type { StackPlace, StackFlags } from "../terminal/target";
import { printJson } from "../terminal/terminal";
import type { JsonFlag, Terminal } from "../terminal/terminal";
import { outdatedWorkflowWarnings } from "./workflows/installed";

export interface ValidateFlags extends StackPlace, JsonFlag {
  site?: string;
  flake: boolean;
  /** Default: true. */
  tree?: boolean;
}

export async function validateCommand(terminal: Terminal, flags: ValidateFlags): Promise<ExitCode> {
  if (!flags.json) return checkSite(terminal, flags);
  const warnings: Message[] = [];
  const note = (text: string): void => {
    if (text.startsWith(WARNING)) warnings.push({ message: text.slice(WARNING.length) });
    else terminal.note(text);
  };
  const errors = await checkSite({ ...terminal, note, print: note }, flags).then(
    () => [],
    listErrors,
  );
  printJson(terminal, { errors, warnings });
  return errors.length > 0 ? EXIT.findings : EXIT.done;
}

const WARNING = "warning: ";

/** An item of `--json`. Only an error of the site file has a place. */
interface Message {
  message: string;
  file?: string;
  line?: number;
  column?: number;
}

function listErrors(error: unknown): Message[] {
  if (!isFindingError(error)) throw error;
  if (!(error.cause instanceof SiteError)) return [{ message: messageWithRemedy(error) }];
  return error.cause.issues.map((issue) => ({
    message: formatSiteIssue(issue),
    file: issue.file,
    ...issue.position,
  }));
}

async function checkSite(terminal: Terminal, flags: ValidateFlags): Promise<ExitCode> {
  const { directory, flake, tree = true } = flags;
  const { found, ofStack } = await findSite(terminal, flags);
  if (isSiteModule(found.file)) await checkTypes(terminal, found);
  const loaded = readWholeSite(terminal, found, { isStrict: true });
  const models = deployedModels(loaded);
  // The stacks of a site have the same modules, so one evaluation stands for all.
  const [model = loaded.model] = models;
  for (const warning of outdatedWorkflowWarnings(directory)) terminal.note(`warning: ${warning}`);
  const once = withoutRepeats(terminal);
  for (const one of tree ? models : []) {
    if (one.gitOps) await checkGitTree(once, { ...one.gitOps, siteFile: found.file }, one, ofStack);
  }
  const { vms, hypervisors } = model;
  for (const { name, forget } of hypervisors) {
    if (!forget || !vms.some(({ hypervisor }) => hypervisor === name)) continue;
    terminal.note(
      `warning: ${name} has forget: true, and still has VMs\n  ${FORGOTTEN_HOST_REMEDY}`,
    );
  }
  const counts = `${plural(hypervisors.length, "hypervisor")}, ${plural(vms.length, "VM")}`;
  const each = siteTraits(loaded.model).inEachStackText;
  terminal.print(`${found.file}: ${counts}${each}: no errors`);
  if (!flake) return EXIT.done;
  try {
    const output = await evaluateFlake(terminal, directory, model);
    const machines = Object.keys(output.machines).length;
    terminal.print(`${model.flake}: evaluates, ${plural(machines, "VM")}`);
    return EXIT.done;
  } catch (error) {
    throw new CliError(explainFullDisk(error, directory) ?? errorText(error), EXIT.findings);
  }
}

async function checkTypes(terminal: Terminal, site: StackSite): Promise<void> {
  const { missingProperties, others } = await terminal.during("checking the types", () =>
    checkSiteTypes(terminal, site),
  );
  warnOfSiteTypes(terminal, others);
  if (missingProperties.length > 0) throw siteFindingsError(new SiteError(missingProperties));
}

/** It needs no state. `--site` without `--stack` does not ask Pulumi at all. */
async function findSite(
  terminal: Terminal,
  flags: ValidateFlags,
): Promise<{ found: StackSite; ofStack?: StackFlags }> {
  const { stack, site } = flags;
  if (site !== undefined && !stack) return { found: siteFromArg(flags, site) };
  const ofStack = await resolveStack(flags, { needsState: false });
  if (site !== undefined) return { found: siteFromArg(ofStack, site), ofStack };
  const found = await siteFile(ofStack, (error) => {
    const why = errorText(error).split("\n", 1).join("");
    terminal.note(`The secrets of ${ofStack.stack} are not checked without its state (${why})`);
  });
  return { found, ofStack };
}

function withoutRepeats(terminal: Terminal): Terminal {
  const said = new Set<string>();
  const note = (text: string): void => {
    if (!said.has(text)) terminal.note(text);
    said.add(text);
  };
  return { ...terminal, note };
}
