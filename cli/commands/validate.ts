/** `pulumi-microvm validate`: checks the site file, its GitOps tree and its flake. */
import { plural } from "../../contract/plural";
import { CliError, EXIT, messageOf } from "../errors";
import type { ExitCode } from "../errors";
import { deployedModels, evaluateFlake, readWholeSite, siteFile } from "../state/site";
import { staleSiteJsonWarnings } from "../state/legacySiteJson";
import type { StackFlags } from "../state/state";
import { checkTree } from "../state/tree";
import type { Terminal } from "../terminal";

export interface ValidateFlags extends StackFlags {
  site?: string;
  flake: boolean;
  /** Default: true. */
  tree?: boolean;
}

export async function validate(terminal: Terminal, flags: ValidateFlags): Promise<ExitCode> {
  const { directory, stack, site, flake, tree = true } = flags;
  const found = await siteFile(directory, stack, site);
  const loaded = readWholeSite(terminal, found, { isStrict: true });
  const models = deployedModels(loaded);
  // Copies have the same modules, so one evaluation stands for all.
  const [model = loaded.model] = models;
  for (const warning of staleSiteJsonWarnings(model)) terminal.note(`warning: ${warning}`);
  const ofStack = site === undefined || stack !== undefined ? flags : undefined;
  const once = withoutRepeats(terminal);
  for (const one of tree ? models : []) {
    if (one.gitOps) await checkTree(once, { ...one.gitOps, siteFile: found.file }, one, ofStack);
  }
  const { vms, hypervisors } = model;
  const counts = `${plural(hypervisors.length, "hypervisor")}, ${plural(vms.length, "VM")}`;
  const each = models.length > 1 ? ` in each of ${models.length} copies` : "";
  terminal.print(`${found.file}: ${counts}${each}: no errors`);
  if (!flake) return EXIT.done;
  try {
    const output = await evaluateFlake(terminal, directory, model);
    const machines = Object.keys(output.machines).length;
    terminal.print(`${model.flake}: evaluates, ${plural(machines, "VM")}`);
    return EXIT.done;
  } catch (error) {
    throw new CliError(messageOf(error), EXIT.findings);
  }
}

function withoutRepeats(terminal: Terminal): Terminal {
  const said = new Set<string>();
  const note = (text: string): void => {
    if (!said.has(text)) terminal.note(text);
    said.add(text);
  };
  return { ...terminal, note };
}
