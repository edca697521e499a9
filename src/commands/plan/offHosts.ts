/** Hypervisors that are off: which of them a run leaves out, and what the user is told. */
import { ownCommand } from "../../contract/commands";
import { list } from "../../contract/plural";
import { CONTINUE_ON_ERROR } from "../pulumi/options";
import { tryLoadSiteModel } from "../stack/site";
import type { StackFlags } from "../terminal/target";
import type { PreviewModel, PlanProblem } from "./model";

/**
 * The hypervisors with `maintenance` or `forget` in the site file, also by their former names. The
 * refresh would wait for them until an `up` has recorded the key. The program reports a site file
 * that cannot be read.
 */
export function hostsToSkipBySite(flags: StackFlags): string[] {
  return (tryLoadSiteModel(flags)?.hypervisors ?? [])
    .filter(({ maintenance, forget }) => maintenance || forget)
    .flatMap(({ name, renamedFrom }) => (renamedFrom === undefined ? [name] : [name, renamedFrom]));
}

export const UP_WITHOUT_OFFLINE_HOSTS = ownCommand(`up -- ${CONTINUE_ON_ERROR}`);

/** The two ways to change the VMs of the other hosts. */
export function offlineHostsAdvice(hosts: readonly string[]): string {
  return (
    `To go on without ${list(hosts)} for a while, set maintenance: true for ` +
    `${hosts.length === 1 ? "it" : "them"} in the site file.\n` +
    `For one run only: ${UP_WITHOUT_OFFLINE_HOSTS}`
  );
}

/** For each host that is left out, a warning about the changes that wait for it. */
export function skippedHostWarnings(
  { machines }: PreviewModel,
  hosts: readonly string[],
  silent: readonly string[],
): PlanProblem[] {
  return hosts.flatMap((host) => {
    // A machine without changes has no reason.
    const waiting = machines
      .filter((one) => one.host === host && one.effect === "nothing" && one.reason !== "")
      .map(({ kind, name }) => (kind === "VM" ? name : "the host"));
    const parts = [
      ...(silent.includes(host) ? ["it does not answer, and counts as in maintenance"] : []),
      ...(waiting.length > 0 ? [`the changes of ${list(waiting)} wait until it is back`] : []),
    ];
    const text = `${host} is left out of this run: ${parts.join("; ")}`;
    return parts.length === 0
      ? []
      : { resource: `Hypervisor ${host}`, text, remedy: "", others: 0 };
  });
}
