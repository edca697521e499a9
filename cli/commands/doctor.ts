/**
 * `pulumi-microvm doctor`: lists missing requirements of this machine and of each host. Changes
 * nothing.
 */
import { findProgram } from "../../base/programs";
import { withRemedyBelow } from "../../contract/faults";
import type { StackSite } from "../../site/stack";
import { CliError, EXIT, messageOf } from "../errors";
import type { ExitCode } from "../errors";
import { addOnFindings } from "../doctor/addOns";
import { builderFindings } from "../doctor/builder";
import { here } from "../doctor/finding";
import type { Finding } from "../doctor/finding";
import { localFindings } from "../doctor/local";
import { hostFindings } from "../doctor/hosts";
import { pluginFindings } from "../doctor/plugins";
import { optionalPrograms } from "../doctor/programs";
import { deployedModels, evaluateFlake, givenSite, readWholeSite, siteFile } from "../state/site";
import { resolveStack } from "../state/selection";
import type { Place } from "../state/target";
import type { Terminal } from "../terminal";

export interface DoctorFlags extends Place {
  site?: string;
  hosts: boolean;
}

export async function doctor(terminal: Terminal, flags: DoctorFlags): Promise<ExitCode> {
  const { stack, faults } = await findStack(flags);
  const findings = await terminal.during("looking at this machine", () =>
    localFindings(flags.directory, stack),
  );
  findings.push(...faults, ...(await siteFindings(terminal, flags, stack)));
  for (const { where, what, remedy } of findings) {
    terminal.print(withRemedyBelow(`${terminal.paint("yellow", where)}: ${what}`, remedy));
  }
  if (findings.length > 0) return EXIT.findings;
  terminal.print(terminal.paint("green", "Nothing is missing."));
  return EXIT.done;
}

/** The other checks go on without a stack. A missing Pulumi has a finding of its own. */
async function findStack(place: Place): Promise<{ stack?: string; faults: Finding[] }> {
  if (findProgram("pulumi") === undefined) return { faults: [] };
  try {
    return { stack: (await resolveStack(place)).stack, faults: [] };
  } catch (error) {
    return { faults: [findingOf(error, "Check your login: pulumi whoami --verbose")] };
  }
}

function findingOf(error: unknown, otherRemedy: string): Finding {
  const remedy = error instanceof CliError ? error.remedy : undefined;
  return here(messageOf(error), remedy ?? otherRemedy);
}

/** A state that cannot be read has a finding of its own. */
async function findSite(flags: DoctorFlags, stack?: string): Promise<StackSite | undefined> {
  if (flags.site !== undefined) return givenSite(flags, flags.site);
  if (stack === undefined) return undefined;
  return siteFile(flags.directory, stack, undefined, () => undefined);
}

/** What the site needs, here and on its hosts. */
async function siteFindings(
  terminal: Terminal,
  flags: DoctorFlags,
  stack: string | undefined,
): Promise<Finding[]> {
  const { directory, hosts } = flags;
  try {
    const site = await findSite(flags, stack);
    if (site === undefined) return await pluginFindings(directory, undefined);
    const loaded = readWholeSite(terminal, site);
    const [model = loaded.model] = deployedModels(loaded);
    const { gitOps } = model;
    const programs = [
      ...(await builderFindings(model, () => evaluateFlake(terminal, directory, model))),
      ...(await pluginFindings(directory, model)),
      ...(gitOps === undefined ? [] : await addOnFindings(directory, stack, gitOps)),
    ];
    for (const { what, remedy } of optionalPrograms(model)) {
      terminal.note(withRemedyBelow(`optional: ${what}`, remedy));
    }
    if (!hosts) return programs;
    const onHosts = await terminal.during("looking at the hosts", () =>
      hostFindings(terminal, directory, stack, model),
    );
    return [...programs, ...onHosts];
  } catch (error) {
    return [
      ...(await pluginFindings(directory, undefined)),
      findingOf(error, "Correct the site file: pulumi-microvm validate"),
    ];
  }
}
