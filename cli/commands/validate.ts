/** `pulumi-microvm validate`: checks the site file, its GitOps tree and its flake. */
import { plural } from "../../contract/plural";
import { CliError, EXIT, messageOf } from "../errors";
import type { ExitCode } from "../errors";
import { evaluateFlake, readSite, siteFile } from "../state/site";
import { staleCopies } from "../state/siteCopy";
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
  const file = await siteFile(directory, stack, site);
  const model = readSite(terminal, file, { guessesLockOuts: true });
  for (const warning of staleCopies(model)) terminal.note(`warning: ${warning}`);
  const { vms, hypervisors, gitOps } = model;
  if (tree && gitOps !== undefined) {
    const hasStack = site === undefined || stack !== undefined;
    await checkTree(terminal, { ...gitOps, siteFile: file }, model, hasStack ? flags : undefined);
  }
  const counts = `${plural(hypervisors.length, "hypervisor")}, ${plural(vms.length, "VM")}`;
  terminal.print(`${file}: ${counts}: no errors`);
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
