/** `pulumi-microvm drain HOST` and `undrain HOST`: before and after manual work on a hypervisor. */
import { drainHost, undrainHost } from "../../provider/rollout/hostDrain";
import type { HostDrain } from "../../provider/rollout/hostDrain";
import { describeQuorum, membersOn, refusalsOfLayout } from "../../provider/rollout/hostReboot";
import { wordsOf } from "../../provider/rollout/planText";
import { CliError, EXIT } from "../errors";
import type { ExitCode } from "../errors";
import { withHosts } from "../state/hosts";
import type { StackFlags } from "../state/state";
import type { Terminal } from "../terminal";

/**
 * Added to the time limits of the drains: time for the cluster to become healthy, and for requests.
 */
const MARGIN_SECONDS = 120;

export function drain(terminal: Terminal, host: string, flags: StackFlags): Promise<ExitCode> {
  return onHost(terminal, host, flags, async (wanted) => {
    const { config } = wanted.cluster;
    const [refusal] = refusalsOfLayout(config, host);
    if (refusal !== undefined) {
      const { what } = wordsOf(refusal);
      const remedy = "Move a controller to another hypervisor first.";
      throw new CliError(`${host} is not drained: ${what}`, EXIT.failed, remedy);
    }
    const drained = await terminal.during(`draining ${host}`, () => drainHost(wanted));
    const names = drained.length === 0 ? "no member there has joined" : drained.join(", ");
    terminal.print(`${host} is drained: ${names}. ${describeQuorum(config, host)}`);
    terminal.print(`After your work: pulumi-microvm undrain ${host}`);
  });
}

export function undrain(terminal: Terminal, host: string, flags: StackFlags): Promise<ExitCode> {
  return onHost(terminal, host, flags, async (wanted) => {
    const names = await terminal.during(`undraining ${host}`, () => undrainHost(wanted));
    const said =
      names.length === 0 ? `${host} was not drained` : `not drained any more: ${names.join(", ")}`;
    terminal.print(said);
  });
}

function onHost(
  terminal: Terminal,
  host: string,
  flags: StackFlags,
  work: (wanted: HostDrain) => Promise<void>,
): Promise<ExitCode> {
  return withHosts(terminal, flags, async (stackHosts, { config: { cluster: config } }) => {
    const members = config === undefined ? [] : membersOn(config, host);
    if (config === undefined || members.length === 0) {
      const hosts = new Set(Object.values(config?.members ?? {}).map((member) => member.host));
      const remedy = `Hypervisors with members: ${[...hosts].sort().join(", ") || "none"}`;
      throw new CliError(`no member of a cluster runs on ${host}`, EXIT.usage, remedy);
    }
    const seconds = MARGIN_SECONDS + members.length * config.drain.timeoutSeconds;
    const context = stackHosts.context(host, (line) => terminal.note(`${host}: ${line}`));
    const call = { ...context, deadline: Date.now() + seconds * 1000 };
    const { pool } = stackHosts;
    await work({ call, cluster: pool.cluster(), rollout: pool.rollout(), host, members });
    return EXIT.done;
  });
}
