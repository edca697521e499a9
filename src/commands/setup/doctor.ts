/**
 * `pulumi-microvm doctor`: lists missing requirements of this machine and of each host. Changes
 * nothing.
 */
import { findProgram } from "../../base/programs";
import { ownCommand, pulumiProjectCommand } from "../../contract/commands";
import { withRemedyBelow } from "../../contract/faults";
import type { StackSite } from "../../site/stack";
import { deployedModels } from "../../site/stack";
import { resolveStack } from "../pulumi/selection";
import { evaluateFlake, siteFromArg, readWholeSite, siteFile } from "../stack/site";
import { CliError, EXIT, errorText } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import { localFinding, checkOptionalPrograms } from "../terminal/programs";
import type { DoctorFinding } from "../terminal/programs";
import type { StackPlace } from "../terminal/target";
import { printJson } from "../terminal/terminal";
import type { JsonFlag, Terminal } from "../terminal/terminal";
import { checkAddOnTools } from "./doctor/addOns";
import { checkLinuxBuilder } from "./doctor/builder";
import { checkHostRequirements } from "./doctor/hosts";
import { checkLocalMachine } from "./doctor/local";
import { checkPulumiPlugins } from "./doctor/plugins";
import { checkRecoveryTools } from "../../recovery/commands";

export interface DoctorFlags extends StackPlace, JsonFlag {
  site?: string;
  hosts: boolean;
}

export async function doctorCommand(terminal: Terminal, flags: DoctorFlags): Promise<ExitCode> {
  const { stack, faults } = await findStack(flags);
  const findings = await terminal.during("looking at this machine", () =>
    checkLocalMachine(flags.directory, stack),
  );
  findings.push(...faults, ...(await siteFindings(terminal, flags, stack)));
  if (flags.json) printJson(terminal, { findings });
  else printFindings(terminal, findings);
  return findings.length > 0 ? EXIT.findings : EXIT.done;
}

function printFindings(terminal: Terminal, findings: readonly DoctorFinding[]): void {
  for (const { where, what, remedy } of findings) {
    terminal.print(withRemedyBelow(`${terminal.paint("yellow", where)}: ${what}`, remedy));
  }
  if (findings.length === 0) terminal.print(terminal.paint("green", "Nothing is missing."));
}

/** The other checks go on without a stack. A missing Pulumi has a finding of its own. */
async function findStack(place: StackPlace): Promise<{ stack?: string; faults: DoctorFinding[] }> {
  if (findProgram("pulumi") === undefined) return { faults: [] };
  try {
    return { stack: (await resolveStack(place)).stack, faults: [] };
  } catch (error) {
    return {
      faults: [findingOf(error, `Check your login: ${pulumiProjectCommand("whoami --verbose")}`)],
    };
  }
}

function findingOf(error: unknown, otherRemedy: string): DoctorFinding {
  const remedy = error instanceof CliError ? error.remedy : undefined;
  return localFinding(errorText(error), remedy ?? otherRemedy);
}

/** A state that cannot be read has a finding of its own. */
async function findSite(flags: DoctorFlags, stack?: string): Promise<StackSite | undefined> {
  if (flags.site !== undefined) return siteFromArg(flags, flags.site);
  if (stack === undefined) return undefined;
  return siteFile({ ...flags, stack }, () => undefined);
}

/** What the site needs, here and on its hosts. */
async function siteFindings(
  terminal: Terminal,
  flags: DoctorFlags,
  stack: string | undefined,
): Promise<DoctorFinding[]> {
  const { directory, hosts } = flags;
  try {
    const site = await findSite(flags, stack);
    if (site === undefined) return await checkPulumiPlugins(directory, undefined);
    const loaded = readWholeSite(terminal, site);
    const [model = loaded.model] = deployedModels(loaded);
    const { gitOps } = model;
    const programs = [
      ...(await checkLinuxBuilder(model, () => evaluateFlake(terminal, directory, model))),
      ...(await checkPulumiPlugins(directory, model)),
      ...(gitOps === undefined ? [] : await checkAddOnTools(directory, stack, gitOps)),
      ...(await checkRecoveryTools(model)),
    ];
    for (const { what, remedy } of checkOptionalPrograms(model)) {
      const isRequired = programs.some((finding) => finding.remedy === remedy);
      if (!isRequired) terminal.note(withRemedyBelow(`optional: ${what}`, remedy));
    }
    if (!hosts) return programs;
    const onHosts = await terminal.during("looking at the hosts", () =>
      checkHostRequirements(terminal, directory, stack, model),
    );
    return [...programs, ...onHosts];
  } catch (error) {
    return [
      ...(await checkPulumiPlugins(directory, undefined)),
      findingOf(error, `Correct the site file: ${ownCommand("validate")}`),
    ];
  }
}
