/**
 * `pulumi-microvm destroy`: shows what goes and what stays, asks, and runs `pulumi destroy`.
 *
 * Plain `pulumi destroy` reads the site file too, so a `protect` holds before its first `up`. An
 * `up` never erases, not even for a host that leaves the site. A host keeps its Nix store, its
 * system, its journal and the sources of `shares`.
 */
import { UnconfirmedLoss } from "../../base/errors";
import { parseUrn } from "../../base/urn";
import { pulumiCommand, pulumiProjectCommand } from "../../contract/commands";
import type { ConfirmedLosses } from "../../contract/confirmation";
import type { SiteModel } from "../../site/model";
import type { ProtectedItems } from "../../site/protection";
import { withJobLock } from "../lock/jobLock";
import type { JobLockFlags } from "../lock/jobLock";
import { runPulumiDestroy } from "../plan/progress/destroy";
import { chooseProgressOutput } from "../plan/progress/follow";
import { isUnknownStack } from "../pulumi/access";
import type { OnPulumiStart } from "../pulumi/runner";
import { refuseLockedStack } from "../pulumi/stackLock";
import { watchState } from "../pulumi/stacks";
import type { DestroyRequest, HostData } from "../../provider/commands/erase";
import { recheckAfterAnswer, findStackProtection, readSiteIfPresent } from "../stack/protection";
import { readSiteQuietly } from "../stack/site";
import type { StackHosts } from "../stack/stackHosts";
import { withStackHosts } from "../stack/state";
import type { StackState } from "../stack/state";
import { cliCommandForStack } from "../terminal/advice";
import { CliError, EXIT } from "../terminal/errors";
import { wasInterrupted } from "../terminal/interrupt";
import { confirmByTypingName } from "../terminal/question";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { destroyedVolumes, buildDestroyPlan, formatDestroyPlan, destroyLosesData } from "./plan";
import { refuseErasingSparedVms, refuseLossAgainstSite, refuseProtected } from "./protected";

export interface DestroyFlags extends JobLockFlags {
  erase: boolean;
  /** The name of the stack, to skip the question. */
  confirm?: string;
}

export async function destroyCommand(terminal: Terminal, flags: DestroyFlags): Promise<void> {
  try {
    await withJobLock(terminal, flags, (onStart) => destroyStack(terminal, flags, onStart));
  } catch (error) {
    if (!flags.erase || !(error instanceof CliError) || !isUnknownStack(error.message)) throw error;
    throw new CliError(
      error.message,
      error.exitCode,
      "If you have removed the stack, the hosts still have its data. Create it again, empty, and " +
        `repeat this command: ${pulumiCommand("stack init")}\n` +
        `  If its state is in another backend, use that one: ${pulumiProjectCommand("login URL")}`,
    );
  }
}

async function destroyStack(
  terminal: Terminal,
  flags: DestroyFlags,
  onStart: OnPulumiStart | undefined,
): Promise<void> {
  await refuseLockedStack(flags);
  const requireSameState = await watchState(flags, "destroy");
  return withStackHosts(terminal, flags, async (stackHosts, state) => {
    const { stack } = parseUrn(state.prefix);
    const { site, protection } = await requireUnprotected(terminal, flags, state);
    const request = requestOf(flags, state, site, protection);
    const hosts = await terminal.during("looking at the hosts", () =>
      stackHosts.findStackData(request),
    );
    if (state.config.cluster !== undefined) {
      await stackHosts.pool.clusterLock.requireFree(stackHosts.context(state.prefix), "destroy");
    }
    const plan = buildDestroyPlan(state, hosts);
    const confirmation = await confirmationOfDestroy(stackHosts, state, hosts);
    terminal.print(formatDestroyPlan(state.prefix, plan, terminal));

    const hasResources = state.declared !== undefined;
    const toErase = hosts.filter(({ erasedBy, listing: { records, data } }) => {
      return erasedBy === "command" && records.length + data.length > 0;
    });
    if (hasResources || toErase.length > 0) {
      const loss = plan.erased.length === 0 ? "" : " and erase this data";
      const question = `Type ${stack} to destroy the stack${loss}: `;
      await confirmByTypingName(terminal, question, stack, flags.confirm, stackHosts.signal);
      await requireSameState();
      await recheckAfterAnswer(async () => {
        const now = await requireUnprotected(terminal, flags, state);
        refuseErasingSparedVms(state, hosts, now.protection);
      });
      stackHosts.signal.throwIfAborted();
      if (hasResources) await runDestroy(terminal, flags, state, confirmation, onStart);
      for (const data of toErase) await erase(terminal, stackHosts, data);
      terminal.print(terminal.paint("green", `${stack} is destroyed.`));
    } else terminal.print(`${stack} has nothing to destroy.`);

    if (!flags.erase && hosts.some(keepsData)) {
      const except = plan.hasTrash ? ", except what is in the trash" : "";
      const command = cliCommandForStack(flags, "destroy --erase");
      terminal.print(`The next up uses the data that is kept${except}. To erase it: ${command}`);
    }
  });
}

const keepsData = ({ erasedBy, listing }: HostData): boolean =>
  erasedBy === "nobody" && listing.data.length > 0;

/** Reads the site, and throws if it or the state protects what this destroy would delete. */
async function requireUnprotected(terminal: Terminal, flags: DestroyFlags, state: StackState) {
  const site = await readProtectingSite(terminal, flags, state);
  const protection = findStackProtection(site, state);
  refuseProtected(state, protection);
  if (site !== undefined) refuseLossAgainstSite(state, site, flags.erase);
  return { site, protection };
}

/** Only a destroy that loses data needs the site file, because that can protect data. */
async function readProtectingSite(
  terminal: Terminal,
  flags: DestroyFlags,
  state: StackState,
): Promise<SiteModel | undefined> {
  if (flags.erase) return readSiteQuietly(terminal, flags);
  return destroyLosesData(state) ? readSiteIfPresent(terminal, flags) : undefined;
}

function requestOf(
  { erase }: DestroyFlags,
  { config, resources }: StackState,
  site: SiteModel | undefined,
  { spared }: ProtectedItems,
): DestroyRequest {
  const cluster = config.cluster ?? (resources.length === 0 ? site?.cluster : undefined);
  return { erase, clusters: cluster === undefined ? [] : [cluster.name], spared };
}

async function runDestroy(
  terminal: Terminal,
  { directory, stack }: StackFlags,
  { declared = [] }: StackState,
  confirmation: ConfirmedLosses,
  onStart: OnPulumiStart | undefined,
): Promise<void> {
  const { code, stderr, hasRefused } = await runPulumiDestroy(
    chooseProgressOutput(terminal),
    declared.map(({ urn }) => urn),
    { directory, stack, args: [], confirmation, onStart },
  );
  process.stderr.write(stderr);
  if (code === 0) return;
  if (hasRefused) {
    throw new UnconfirmedLoss(`${stack} has changed since the question, and is not destroyed`);
  }
  const remedy = wasInterrupted()
    ? "It was cancelled. To continue, repeat this command."
    : "Correct the cause, and repeat this command.";
  throw new CliError(`pulumi destroy of ${stack} did not finish`, EXIT.failed, remedy);
}

async function erase(terminal: Terminal, stackHosts: StackHosts, data: HostData): Promise<void> {
  const { host } = data;
  stackHosts.signal.throwIfAborted();
  const kept = await terminal.during(`erasing on ${host}`, () => stackHosts.erase(data));
  const except = kept.length === 0 ? "" : terminal.paint("yellow", `, except ${kept.join(", ")}`);
  terminal.print(`${host}: the data is erased${except}`);
}

/** Lists what a destroy may delete or erase. `hosts`: as `findStackData` has listed them. */
async function confirmationOfDestroy(
  stackHosts: StackHosts,
  state: StackState,
  hosts: readonly HostData[],
): Promise<ConfirmedLosses> {
  const { declared = [] } = state;
  const leaving = declared.filter(({ retainOnDelete }) => !retainOnDelete);
  const removals: ConfirmedLosses["removals"] = Object.fromEntries(
    leaving.map(({ urn }) => [urn, {}]),
  );
  for (const { resource, onDelete } of destroyedVolumes(state)) {
    removals[resource.urn] = { onDelete, image: await stackHosts.identifyImage(resource) };
  }
  const erasures: ConfirmedLosses["erasures"] = {};
  for (const { machineId, erasedBy, listing, scope } of hosts) {
    if (erasedBy !== "provider") continue;
    erasures[machineId] = { identities: listing.identities, spared: [...(scope.spared ?? [])] };
  }
  return { removals, wipes: {}, erasures };
}
