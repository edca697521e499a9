/** `pulumi-microvm destroy`: shows what goes and what stays, asks, and runs `pulumi destroy`. */
import { parseUrn } from "../../base/urn";
import { shortList } from "../../contract/plural";
import type { DestroyRequest, HostData, StackHosts } from "../../provider/operations";
import { destroyPlan, destroyText } from "../destroy/plan";
import { sparedBy } from "../destroy/spared";
import { CliError, EXIT } from "../errors";
import type { ExitCode } from "../errors";
import { shortName } from "../preview/urn";
import { runEngine } from "../progress/engine";
import type { Shown } from "../progress/tracker";
import { confirmName } from "../question";
import { ownCommand, stackOption, watchState, startPulumi } from "../state/pulumi";
import { readSiteQuietly } from "../state/site";
import { withHosts } from "../state/state";
import type { StackFlags, StackState } from "../state/state";
import type { Terminal } from "../terminal";

export interface DestroyFlags extends StackFlags {
  erase: boolean;
  /** The name of the stack, to skip the question. */
  confirm?: string;
}

export async function destroy(terminal: Terminal, flags: DestroyFlags): Promise<ExitCode> {
  const requireSameState = await watchState(flags, "destroy");
  return withHosts(terminal, flags, async (stackHosts, state) => {
    const { stack } = parseUrn(state.prefix);
    refuseProtected(state);
    const request = await requestOf(terminal, flags, state);
    const hosts = await terminal.during("looking at the hosts", () =>
      stackHosts.findStackData(request),
    );
    const plan = destroyPlan(state, hosts);
    terminal.print(destroyText(state.prefix, plan, terminal));

    const hasResources = state.declared !== undefined;
    const toErase = hosts.filter(({ erasedBy, listing: { records, data } }) => {
      return erasedBy === "command" && records.length + data.length > 0;
    });
    if (hasResources || toErase.length > 0) {
      const loss = plan.erased.length === 0 ? "" : " and erase this data";
      const question = `Type ${stack} to destroy the stack${loss}: `;
      await confirmName(terminal, question, stack, flags.confirm, stackHosts.signal);
      await requireSameState();
      stackHosts.signal.throwIfAborted();
      if (hasResources) await runDestroy(terminal, flags);
      for (const data of toErase) await erase(terminal, stackHosts, data);
      terminal.print(terminal.paint("green", `${stack} is destroyed.`));
    } else terminal.print(`${stack} has nothing to destroy.`);

    if (!flags.erase && hosts.some(keepsData)) {
      const command = ownCommand(flags, "destroy --erase");
      terminal.print(`The next up uses the data that is kept. To erase it: ${command}`);
    }
    return EXIT.done;
  });
}

const keepsData = ({ erasedBy, listing }: HostData): boolean =>
  erasedBy === "nobody" && listing.data.length > 0;

function refuseProtected({ declared = [] }: StackState): void {
  const names = declared.filter(({ protect }) => protect).map(({ urn }) => shortName(urn));
  if (names.length === 0) return;
  throw new CliError(
    `the stack protects ${shortList(8, names)}; nothing was changed`,
    EXIT.blocked,
    "Set protect: false for them, run up, and repeat this command.",
  );
}

/** Only an erasure needs the site file, because that can protect data. */
async function requestOf(
  terminal: Terminal,
  flags: DestroyFlags,
  { config, resources }: StackState,
): Promise<DestroyRequest> {
  const site = flags.erase ? await readSiteQuietly(terminal, flags) : undefined;
  const cluster = config.cluster ?? (resources.length === 0 ? site?.cluster : undefined);
  return {
    erase: flags.erase,
    clusters: cluster === undefined ? [] : [cluster.name],
    spared: site === undefined ? [] : sparedBy(site.vms, resources),
  };
}

async function runDestroy({ screen }: Terminal, { directory, stack }: StackFlags): Promise<void> {
  const command = ["destroy", "--yes", "--skip-preview", "--suppress-outputs"];
  command.push("--non-interactive", "--color=never", ...stackOption(stack));
  // The provider's notes say what stays, and it does not know of --erase.
  const shown: Shown = { command: "destroy", isKnown: ({ severity }) => severity === "info" };
  const { code, stderr } = await runEngine(screen, shown, (args, variables) =>
    startPulumi([...command, ...args], {
      cwd: directory,
      env: { ...process.env, ...variables },
    }),
  );
  process.stderr.write(stderr);
  if (code === 0) return;
  const remedy = "Correct the cause, and repeat this command.";
  throw new CliError("pulumi destroy did not finish", EXIT.failed, remedy);
}

async function erase(terminal: Terminal, stackHosts: StackHosts, data: HostData): Promise<void> {
  const { host } = data;
  stackHosts.signal.throwIfAborted();
  const kept = await terminal.during(`erasing on ${host}`, () => stackHosts.erase(data));
  const except = kept.length === 0 ? "" : terminal.paint("yellow", `, except ${kept.join(", ")}`);
  terminal.print(`${host}: the data is erased${except}`);
}
