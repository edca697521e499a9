/** `pulumi-microvm drain HOST` and `undrain HOST`: before and after manual work on a hypervisor. */
import type { StackHosts } from "../../provider/operations";
import { CliError, EXIT } from "../errors";
import type { ExitCode } from "../errors";
import type { StackFlags } from "../state/state";
import { withStackHosts } from "../state/state";
import type { Terminal } from "../terminal";

/** Drains the nodes on a hypervisor. Refuses if the cluster cannot work without that host. */
export function runDrain(terminal: Terminal, host: string, flags: StackFlags): Promise<ExitCode> {
  return onHost(terminal, host, flags, async (wanted) => {
    const [what] = wanted.refusals();
    if (what !== undefined) {
      const remedy = "Move a controller to another hypervisor first.";
      throw new CliError(`${host} is not drained: ${what}`, EXIT.failed, remedy);
    }
    const drained = await terminal.during(`draining ${host}`, wanted.drain);
    const names = drained.length === 0 ? "no member there has joined" : drained.join(", ");
    terminal.print(`${host} is drained: ${names}. ${wanted.describeQuorum()}`);
    terminal.print(`After your work: pulumi-microvm undrain ${host}`);
  });
}

export function runUndrain(terminal: Terminal, host: string, flags: StackFlags): Promise<ExitCode> {
  return onHost(terminal, host, flags, async (wanted) => {
    const names = await terminal.during(`undraining ${host}`, wanted.undrain);
    const said =
      names.length === 0 ? `${host} was not drained` : `not drained any more: ${names.join(", ")}`;
    terminal.print(said);
  });
}

function onHost(
  terminal: Terminal,
  host: string,
  flags: StackFlags,
  work: (wanted: NonNullable<ReturnType<StackHosts["drainOf"]>>) => Promise<void>,
): Promise<ExitCode> {
  return withStackHosts(terminal, flags, async (stackHosts, { config: { cluster: config } }) => {
    const wanted = stackHosts.drainOf(host, (line) => terminal.note(`${host}: ${line}`));
    if (wanted === undefined) {
      const hosts = new Set(Object.values(config?.members ?? {}).map((member) => member.host));
      const remedy = `Hypervisors with members: ${[...hosts].sort().join(", ") || "none"}`;
      throw new CliError(`no member of a cluster runs on ${host}`, EXIT.usage, remedy);
    }
    await work(wanted);
    return EXIT.done;
  });
}
