/** `pulumi-microvm drain HOST` and `undrain HOST`: before and after manual work on a hypervisor. */
import { hasReason } from "../../base/errors";
import { ownCommand } from "../../contract/commands";
import type { HostDrainActions } from "../../provider/commands/drain";
import { takeBaseline } from "../ending/baseline";
import type { OpenSite } from "../ending/baseline";
import type { PlannedEffects } from "../../observation/judge/compare";
import { endCommand } from "../ending/ending";
import { printForeignCordons } from "../stack/cluster";
import type { StackHosts } from "../stack/stackHosts";
import { withStackHosts } from "../stack/state";
import { CliError, EXIT } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";

const SLOW_DRAIN_MS = 10_000;

/** Drains the nodes on a hypervisor. Refuses if the cluster cannot work without that host. */
export function runDrain(terminal: Terminal, host: string, flags: StackFlags): Promise<void> {
  return onHost(terminal, host, flags, async (wanted, site) => {
    const [what] = wanted.refusals();
    if (what !== undefined) {
      const remedy =
        "Stop the cluster for this work: set cluster.running: false, and run up. To keep it " +
        "running without any one host, spread the controllers over three hypervisors.";
      throw new CliError(`${host} is not drained: ${what}`, EXIT.failed, remedy);
    }
    const timer = setTimeout(() => void warnIfOff(terminal, site.hosts, host), SLOW_DRAIN_MS);
    const drained = await terminal
      .during(`draining ${host}`, wanted.drain)
      .finally(() => clearTimeout(timer));
    const names = drained.length === 0 ? "no member there has joined" : drained.join(", ");
    terminal.print(`${host} is drained: ${names}. ${wanted.describeQuorum()}`);
    terminal.print(`After your work: ${ownCommand(`undrain ${host}`)}`);
    await printCordonsLeft(site, wanted);
  });
}

/** Kubernetes still lists the nodes of a host that has just gone off as Ready. */
async function warnIfOff(terminal: Terminal, stackHosts: StackHosts, host: string): Promise<void> {
  try {
    await stackHosts.facts(host);
  } catch (error) {
    if (!hasReason(error, "unreachable")) return;
    terminal.note(
      `warning: ${host} does not answer, so its pods cannot end. Press Ctrl-C, which undoes ` +
        "this drain. A drain does not wait for a node that is NotReady.",
    );
  }
}

export function runUndrain(terminal: Terminal, host: string, flags: StackFlags): Promise<ExitCode> {
  return onHost(terminal, host, flags, async (wanted, site) => {
    const before = await takeBaseline(site);
    const names = await terminal.during(`undraining ${host}`, wanted.undrain);
    await printCordonsLeft(site, wanted);
    const done =
      names.length === 0
        ? `${host} has no drain to undo`
        : `${host} is not drained any more: ${names.join(", ")}`;
    // The apps that could not move were not ready before.
    const planned: PlannedEffects = names.length === 0 ? {} : { changed: "unknown" };
    return endCommand(site, { words: { good: `${done}.`, done }, before, planned });
  });
}

const printCordonsLeft = (
  { terminal, hosts, state }: OpenSite,
  { members }: HostDrainActions,
): Promise<void> => printForeignCordons(terminal, hosts.context(state.prefix), members);

function onHost<T>(
  terminal: Terminal,
  host: string,
  flags: StackFlags,
  work: (wanted: HostDrainActions, site: OpenSite) => Promise<T>,
): Promise<T> {
  return withStackHosts(terminal, flags, async (stackHosts, state) => {
    const config = state.config.cluster;
    await stackHosts.refusePendingMoves();
    const wanted = stackHosts.drainOf(host, (line) => terminal.note(`${host}: ${line}`));
    if (wanted === undefined) {
      const hosts = new Set(Object.values(config?.members ?? {}).map((member) => member.host));
      const remedy = `Hypervisors with members: ${[...hosts].sort().join(", ") || "none"}`;
      throw new CliError(`no member of a cluster runs on ${host}`, EXIT.usage, remedy);
    }
    return work(wanted, { terminal, flags, state, hosts: stackHosts });
  });
}
