/**
 * `onDestroy: erase`. VMs and volumes leave as always, so no rename or replacement can lose data.
 * `Hypervisor` leaves after them, and erases what they have left.
 */
import { UnconfirmedLoss } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { ownCommand, ownProjectCommand } from "../../../contract/commands";
import type { ConfirmedErasure } from "../../../contract/confirmation";
import type { Inputs, State } from "../../../contract/resources/hypervisor";
import { eraseTemporaryCluster } from "../../../temporaryClusters/provider";
import { readDestroyArguments } from "../../lifecycle/engineCommand";
import type { Context } from "../../lifecycle/resource";
import { hasOwnTenancy, releaseTenancy } from "./tenancy";
import { recordedOnDestroy } from "./hostRecords";
import { erasureScopeOfTenancy, eraseStackData, listStack } from "./stackObjects";
import type { ErasePaths, Scope } from "./stackObjects";

export function destroyScope({ wants, erase }: Inputs): Scope {
  const { cluster, spared = [] } = erase ?? {};
  const clusters = cluster === undefined ? [] : [cluster];
  return { hasLease: false, vms: wants.map(({ name }) => name), clusters, spared };
}

const pathsOf = ({ data }: ErasePaths): string => data.join(", ") || "none";

/** Says what a destroy would erase. Its preview calls the provider only for the refresh. */
export async function describeErasure(context: Context, wanted: Inputs): Promise<string> {
  const listing = await listStack(context, wanted.host, destroyScope(wanted));
  const kept = listing.kept.length === 0 ? "" : `. It keeps ${listing.kept.join(", ")}`;
  return (
    "a destroy deletes all volumes, /etc shares and backups of this stack here, also with " +
    `onDelete: retain. At present: ${pathsOf(listing)}${kept}`
  );
}

/** The note for a destroy that keeps the data: Pulumi's plan says `delete` of each volume. */
async function describeKeptData({ host, wants, copyOf }: Inputs): Promise<string | undefined> {
  const showsPlan = (await readDestroyArguments())?.includes("--skip-preview") === false;
  if (!showsPlan || copyOf !== undefined || wants.length === 0) return undefined;
  return (
    `${host} keeps the /etc of each VM, and each volume with onDelete: retain, the default. ` +
    `To erase them: ${ownCommand("destroy --erase")}`
  );
}

/** Says why an older state with `onDestroy: erase` erases nothing. Undefined if it may erase. */
function explainWithdrawal({ urn }: Context, host: string, facts: HostFacts): string | undefined {
  if (recordedOnDestroy(facts, urn) !== "keep") return undefined;
  return (
    `${host} ignores onDestroy: erase of the state, because a later up has removed that. ` +
    `Only this erases its data: ${ownCommand("destroy --erase")}`
  );
}

/** The note of a refresh about what a destroy does with the data on the host. */
export async function describeDestroy(
  context: Context,
  wanted: Inputs,
  facts: HostFacts,
): Promise<string | undefined> {
  if (wanted.erase === undefined) return describeKeptData(wanted);
  return (
    explainWithdrawal(context, wanted.host, facts) ??
    `${wanted.host}: onDestroy is erase: ${await describeErasure(context, wanted)}`
  );
}

/**
 * What the user has confirmed for this host. Undefined if the run has no confirmation. The plan of
 * an `up` lists no erasure, so `remedy` names the command that does.
 */
async function confirmedErasure(
  context: Context,
  { machineId }: HostFacts,
  { host, scope, remedy }: { host: string; scope: Scope; remedy: string },
): Promise<ConfirmedErasure | undefined> {
  if (context.confirmation === undefined) return undefined;
  if (scope.hasLease && context.confirmation.erasesCopy === true) return undefined;
  const confirmed = context.confirmation.erasures[machineId];
  if (confirmed !== undefined) return confirmed;
  const listing = await listStack(context, host, scope);
  if (listing.data.length === 0) return { identities: [], spared: [] };
  throw new UnconfirmedLoss(`${host} keeps data that was not listed: ${pathsOf(listing)}`, remedy);
}

/**
 * Releases the host. First erases the stack's data, for a temporary cluster or with
 * `onDestroy: erase`.
 */
export async function releaseOrEraseHost(
  context: Context,
  wanted: Inputs,
  recorded: State | undefined,
): Promise<void> {
  const { log, urn, pool } = context;
  const { host, erase, copyOf } = wanted;
  if (erase === undefined && copyOf === undefined) return releaseTenancy(context, host);
  const facts = await pool.get(host).read(context);
  if (facts.machineId !== recorded?.machineId || !hasOwnTenancy(context, facts)) {
    log.warning(
      urn,
      `${host}: nothing was erased: its machine-id or the stack's tenancy has changed`,
    );
    return releaseTenancy(context, host);
  }
  const claimed = erasureScopeOfTenancy(facts, urn);
  if (copyOf !== undefined && claimed.hasLease) {
    const remedy = `Run: ${ownProjectCommand(`copy up HOLDER --stack ${copyOf}`)}`;
    const confirmed = await confirmedErasure(context, facts, { host, scope: claimed, remedy });
    await eraseTemporaryCluster(context, host, confirmed?.identities);
    log.info(urn, `${host}: the temporary cluster was erased, with its retained volumes`);
    return;
  }
  if (context.hasProgram === true || pool.configOf(host).retired) {
    log.warning(urn, `${host} has left the site and keeps its data: only a destroy erases`);
    return releaseTenancy(context, host);
  }
  const withdrawal = explainWithdrawal(context, host, facts);
  if (withdrawal !== undefined) {
    log.warning(urn, withdrawal);
    return releaseTenancy(context, host);
  }
  const request = { host, scope: destroyScope(wanted), remedy: `Run: ${ownCommand("destroy")}` };
  const confirmed = await confirmedErasure(context, facts, request);
  const spared = [...(erase?.spared ?? []), ...(confirmed?.spared ?? [])];
  const scope = { ...destroyScope(wanted), spared, listed: confirmed?.identities, isRemoved: true };
  const listing = await listStack(context, host, scope);
  await eraseStackData(context, host, scope);
  log.info(urn, `${host}: erased (onDestroy: erase): ${pathsOf(listing)}`);
  for (const kept of listing.kept) log.warning(urn, `${host}: not erased: ${kept}`);
}
