/** `pulumi-microvm drain HOST` and `undrain HOST`: before and after manual work on a hypervisor. */
import { hasReason } from "../../base/errors";
import { ownCommand } from "../../contract/commands";
import type { HostDrainActions } from "../../provider/commands/drain";
import { printForeignCordons } from "../stack/cluster";
import type { StackHosts } from "../stack/stackHosts";
import { withStackHosts } from "../stack/state";
import { CliError, EXIT } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";

const SLOW_DRAIN_MS = 10_000;

/** Drains the nodes on a hypervisor. Refuses if the cluster cannot work without that host. */
export function runDrain(terminal: Terminal, host: string, flags: StackFlags): Promise<void> {
  return onHost(terminal, host, flags, async (wanted, stackHosts) => {
    const [what] = wanted.refusals();
    if (what !== undefined) {
      const remedy =
        "Stop the cluster for this work: set cluster.running: false, and run up. To keep it " +
        "running without any one host, spread the controllers over three hypervisors.";
      throw new CliError(`${host} is not drained: ${what}`, EXIT.failed, remedy);
    }
    const timer = setTimeout(() => void warnIfOff(terminal, stackHosts, host), SLOW_DRAIN_MS);
    const drained = await terminal
      .during(`draining ${host}`, wanted.drain)
      .finally(() => clearTimeout(timer));
    const names = drained.length === 0 ? "no member there has joined" : drained.join(", ");
    terminal.print(`${host} is drained: ${names}. ${wanted.describeQuorum()}`);
    terminal.print(`After your work: ${ownCommand(`undrain ${host}`)}`);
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

export function runUndrain(terminal: Terminal, host: string, flags: StackFlags): Promise<void> {
  return onHost(terminal, host, flags, async (wanted) => {
    const names = await terminal.during(`undraining ${host}`, wanted.undrain);
    const said =
      names.length === 0
        ? `${host} has no drain to undo`
        : `not drained any more: ${names.join(", ")}`;
    terminal.print(said);
  });
}

function onHost(
  terminal: Terminal,
  host: string,
  flags: StackFlags,
  work: (wanted: HostDrainActions, stackHosts: StackHosts) => Promise<void>,
): Promise<void> {
  return withStackHosts(terminal, flags, async (stackHosts, state) => {
    const config = state.config.cluster;
    await stackHosts.refusePendingMoves();
    const wanted = stackHosts.drainOf(host, (line) => terminal.note(`${host}: ${line}`));
    if (wanted === undefined) {
      const hosts = new Set(Object.values(config?.members ?? {}).map((member) => member.host));
      const remedy = `Hypervisors with members: ${[...hosts].sort().join(", ") || "none"}`;
      throw new CliError(`no member of a cluster runs on ${host}`, EXIT.usage, remedy);
    }
    await work(wanted, stackHosts);
    await printForeignCordons(terminal, stackHosts.context(state.prefix), wanted.members);
  });
}
