/** Removes a temporary cluster from its hosts, by their own records. */
import { parseUrn, urnPrefixForStack } from "../../base/urn";
import type { StackName } from "../../base/urn";
import { within } from "../../base/wait";
import { parseTemporaryStackName } from "../contract/stackNames";
import { eraseTemporaryCluster, notTemporaryError } from "../provider/erase";
import type { StackObjects } from "../../provider/commands/erase";
import type { Stack } from "../../commands/stack/stack";
import { PURGE_SECONDS } from "../../commands/stack/stackHosts";
import type { StackHosts } from "../../commands/stack/stackHosts";
import type { Terminal } from "../../commands/terminal/terminal";
import { confirmRemoval } from "../../commands/erase/confirmRemoval";
import type { PurgeTargetFlags } from "../../commands/erase/vmData";

/**
 * Stops and erases what `objectsOf` finds, and returns it. Throws before any change unless all of
 * it was created as a temporary cluster. The caller must hold the stack, so that no `up` runs.
 */
export async function removeTemporaryCluster(
  stackHosts: StackHosts,
  stack: StackName,
  hosts?: string[],
): Promise<StackObjects[]> {
  const found = await stackHosts.objectsOf(stack, hosts);
  const urn = urnPrefixForStack(stack);
  const lasting = found.find(({ hasLease }) => !hasLease);
  if (lasting !== undefined) throw notTemporaryError(urn, lasting);
  const context = within(stackHosts.context(urn), PURGE_SECONDS);
  await Promise.all(found.map(({ host }) => eraseTemporaryCluster(context, host)));
  return found;
}

async function removeListed(
  stackHosts: StackHosts,
  stack: StackName,
  listed: readonly StackObjects[],
): Promise<void> {
  const context = within(stackHosts.context(urnPrefixForStack(stack)), PURGE_SECONDS);
  for (const { host } of listed) await stackHosts.pool.get(host).readAgain(context);
  await Promise.all(
    listed.map(({ host, identities }) => eraseTemporaryCluster(context, host, identities)),
  );
}

/** Whether `purge NAME` may mean the stack itself. */
export const namesOwnTemporaryCluster = (name: string, prefix: string): boolean =>
  name === parseUrn(prefix).stack && parseTemporaryStackName(name) !== undefined;

/**
 * Erases a temporary cluster on the hosts that are not in the state. False if they have nothing of
 * it.
 */
export async function purgeTemporaryCluster(
  terminal: Terminal,
  stackHosts: StackHosts,
  { resources, prefix }: Pick<Stack, "resources" | "prefix">,
  flags: Pick<PurgeTargetFlags, "host" | "confirm">,
): Promise<boolean> {
  const stack = parseUrn(prefix);
  const inUse = resources.map(({ outputs }) => outputs.machineId);
  const all = await terminal.during("looking at the hosts", () => stackHosts.objectsOf(stack));
  const found = all.filter(
    ({ host, machineId, hasLease }) =>
      hasLease && !inUse.includes(machineId) && host === (flags.host ?? host),
  );
  if (found.length === 0) return false;
  for (const { host, paths } of found) terminal.note(`${host}: ${paths.join(", ")}`);
  const temporary = { kind: "stack", name: stack.stack, stack: stack.stack } as const;
  await confirmRemoval(terminal, temporary, flags.confirm, stackHosts.signal);
  const hosts = found.map(({ host }) => host);
  await terminal.during(`removing ${stack.stack}`, () => removeListed(stackHosts, stack, found));
  terminal.print(`${hosts.join(", ")}: the temporary cluster ${stack.stack} was erased`);
  return true;
}
