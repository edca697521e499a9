/**
 * `pulumi-microvm doctor`: lists missing requirements of this machine and of each host. Changes
 * nothing.
 */
import { findProgram } from "../../base/programs";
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
import { deployedModels, evaluateFlake, readWholeSite, siteFile } from "../state/site";
import type { StackFlags } from "../state/state";
import type { Terminal } from "../terminal";

export interface DoctorFlags extends StackFlags {
  site?: string;
  hosts: boolean;
}

export async function doctor(terminal: Terminal, flags: DoctorFlags): Promise<ExitCode> {
  const { directory, stack } = flags;
  const findings = await terminal.during("looking at this machine", () =>
    localFindings(directory, stack),
  );
  findings.push(...(await siteFindings(terminal, flags)));
  for (const { where, what, remedy } of findings) {
    terminal.print(`${terminal.paint("yellow", where)}: ${what}\n  ${remedy}`);
  }
  if (findings.length > 0) return EXIT.findings;
  terminal.print(terminal.paint("green", "Nothing is missing."));
  return EXIT.done;
}

/** What the site needs, here and on its hosts. */
async function siteFindings(
  terminal: Terminal,
  { directory, stack, site, hosts }: DoctorFlags,
): Promise<Finding[]> {
  // Only Pulumi knows the site file of a stack.
  if (site === undefined && findProgram("pulumi") === undefined) return [];
  try {
    const loaded = readWholeSite(terminal, await siteFile(directory, stack, site));
    const [model = loaded.model] = deployedModels(loaded);
    const { gitOps } = model;
    const programs = [
      ...(await builderFindings(model, () => evaluateFlake(terminal, directory, model))),
      ...(await pluginFindings(directory, model)),
      ...(gitOps === undefined ? [] : await addOnFindings(directory, stack, gitOps)),
    ];
    for (const { what, remedy } of optionalPrograms(model)) {
      terminal.note(`optional: ${what}\n  ${remedy}`);
    }
    if (!hosts) return programs;
    const onHosts = await terminal.during("looking at the hosts", () =>
      hostFindings(terminal, directory, stack, model),
    );
    return [...programs, ...onHosts];
  } catch (error) {
    const remedy = error instanceof CliError ? error.remedy : undefined;
    return [
      ...(await pluginFindings(directory, undefined)),
      here(messageOf(error), remedy ?? "Correct the site file: pulumi-microvm validate"),
    ];
  }
}
