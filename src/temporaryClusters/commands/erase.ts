/**
 * Erases a temporary cluster: a short-lived instance of a site, which a holder such as a pull
 * request has leased.
 *
 * An example: `copy down pr-17` erases `dev-2`.
 * 1. It finds the hosts, and checks that their objects of `dev-2` were created as a temporary
 *    cluster.
 * 2. It marks the lease as `removing`, so that no `up` continues with half a temporary cluster.
 * 3. Pulumi destroys what the user's own program has added, such as a DNS record.
 * 4. The hosts stop the VMs and delete their data.
 * 5. It removes the stack. That is last, because only its state knows the hosts of that branch.
 *    If a host was skipped, the stack stays, so that a later removal finds the record there.
 *
 * The ownership records on the hosts decide what is deleted. So this also works after a crash, with
 * a broken cluster, and from a checkout whose site is different or has errors.
 */
import { existsSync } from "node:fs";
import { z } from "zod";
import type { ProviderConfig } from "../../base/configSchema";
import { isUserResourceUrn, urnPrefixForStack } from "../../base/urn";
import type { StackName } from "../../base/urn";
import { pulumiCommand } from "../../contract/commands";
import { shortList } from "../../contract/plural";
import type { StackObjects } from "../../provider/commands/erase";
import { findDeleteProtection } from "../../site/protection";
import type { RecordedResource } from "../../site/protection";
import { removeTemporaryCluster } from "./remove";
import { runEngine } from "../../commands/pulumi/engine";
import { readProjectName } from "../../commands/pulumi/config";
import { parseDeployment } from "../../commands/pulumi/stacks";
import { urnLabel } from "../../commands/pulumi/urn";
import { withOpenHosts, StackHosts } from "../../commands/stack/stackHosts";
import { CliError, EXIT, errorText } from "../../commands/terminal/errors";
import type { Terminal } from "../../commands/terminal/terminal";
import { findRemovalHosts } from "./hosts";
import type { HostVisits } from "./hosts";
import type { Held, TemporaryLeases } from "./leases";

/** What the steps of one `copy` command share. */
export interface TemporaryClusterRun {
  terminal: Terminal;
  leases: TemporaryLeases;
  signal: AbortSignal;
  /** The hosts of the checkout's site. The first call reads it. */
  config: () => Promise<ProviderConfig>;
}

/** Keeps all fields, because an emptied state is imported again. */
const exported = z.looseObject({ deployment: z.looseObject({}) });

/**
 * Runs the steps above, and returns the hosts that it has skipped. Throws if another host keeps
 * anything. Requires the holder's lock. With `keepsNumber`, an empty stack remains, in which the
 * holder can build the temporary cluster again.
 */
export async function eraseHeldCluster(
  run: TemporaryClusterRun,
  temporary: Held,
  { keepsNumber = false } = {},
): Promise<string[]> {
  const { terminal, leases } = run;
  const { backend } = leases;
  const { stack } = temporary;
  await backend.requireIdle(stack);
  const text = await backend.export(stack);
  const state = exported.parse(JSON.parse(text));
  const { resources } = parseDeployment(text);
  refuseProtected(stack, resources);
  const visits = await visitsOf(run, stack, text);
  const config = (): Promise<ProviderConfig> => Promise.resolve(visits.config);
  const skipped = await withTemporaryHosts({ ...run, config }, stack, async (hosts, name) => {
    const { visited, unread } = await findHosts(run, hosts, name, visits);
    await leases.write({ ...temporary, lease: { ...temporary.lease, removing: true } });
    // They may outlive the VMs, as a DNS record does, so Pulumi must destroy them.
    const targets = resources.filter(({ urn }) => isUserResourceUrn(urn));
    if (targets.length > 0 && !(await destroyResources(run, stack, targets))) {
      const remedy =
        "Fix the error above, or drop them: " + pulumiCommand("state delete", "URN", stack);
      throw new CliError(`${stack} still has resources of your own program`, EXIT.failed, remedy);
    }
    await terminal.during(`erasing ${stack}`, () => removeTemporaryCluster(hosts, name, visited));
    const [left] = await hosts.objectsOf(name, visited);
    if (left === undefined) return unread;
    const what = `${left.host} still has ${left.paths.join(", ")}`;
    throw new CliError(what, EXIT.failed, `Make sure that no up of ${stack} runs, and try again.`);
  });
  if (keepsNumber) {
    const deployment = { ...state.deployment, resources: [], pending_operations: [] };
    await backend.import(stack, JSON.stringify({ ...state, deployment }));
  } else if (skipped.length === 0) await backend.remove(stack);
  return skipped;
}

/** Whether Pulumi has destroyed these resources, and those that depend on them. */
function destroyResources(
  { leases, signal }: TemporaryClusterRun,
  stack: string,
  targets: readonly RecordedResource[],
): Promise<boolean> {
  const options = ["--refresh=false", "--target-dependents"];
  options.push(...targets.map(({ urn }) => `--target=${urn}`));
  return leases.backend.withEngine(stack, signal, async (engine) => {
    const run = { ...engine, args: [...options, ...engine.args] };
    const { code, stderr } = (await runEngine("destroy", run, "log")).ended;
    process.stderr.write(stderr);
    return code === 0 ? { result: true } : { result: false, failure: stderr };
  });
}

/**
 * The site of a temporary cluster protects nothing, but the user's program or
 * `pulumi state protect` can.
 */
function refuseProtected(stack: string, resources: readonly RecordedResource[]): void {
  const names = findDeleteProtection([], resources).resources.map(urnLabel);
  if (names.length === 0) return;
  throw new CliError(
    `the stack ${stack} protects ${shortList(8, names)}, and stays`,
    EXIT.blocked,
    `If it may go, run: ${pulumiCommand("state unprotect", "--all --yes", stack)}`,
  );
}

/**
 * Decides which hosts the removal contacts, and with which credentials. A broken site must not
 * block it, so it then warns and uses only the state.
 */
async function visitsOf(
  run: TemporaryClusterRun,
  stack: string,
  state: string,
): Promise<HostVisits> {
  const { config, terminal } = run;
  const site = await config().catch((error: unknown) => {
    terminal.note(`warning: ${stack} is removed without the site: ${errorText(error)}`);
    return undefined;
  });
  const visits = findRemovalHosts(state, site);
  if (site !== undefined) return visits;
  // The key files in the state may be those of another machine.
  const identityFiles = visits.config.identityFiles.filter((file) => existsSync(file));
  return { ...visits, config: { ...visits.config, identityFiles } };
}

/**
 * Reads the hosts. `visited`: the temporary cluster can be erased there. `unread`: they do not
 * answer, and have no VM of it. Throws if the objects may be those of a lasting stack, whose data
 * must stay.
 */
async function findHosts(
  { leases, signal, terminal }: TemporaryClusterRun,
  hosts: StackHosts,
  name: StackName,
  visits: HostVisits,
): Promise<{ visited: string[]; unread: string[] }> {
  const { stack } = name;
  const isRequired = (host: string): boolean => visits.required.includes(host);
  const look = (host: string): Promise<StackObjects[] | undefined> =>
    hosts.objectsOf(name, [host]).catch((error: unknown) => {
      if (isRequired(host) || signal.aborted) throw error;
      terminal.note(`warning: skipped ${host}, which has no VM of ${stack}: ${errorText(error)}`);
      return undefined;
    });
  const found = await Promise.all(visits.hosts.map(look));
  const visited = visits.hosts.filter((host, index) => {
    const objects = found[index];
    if (objects === undefined) return false;
    if (objects.every(({ hasLease }) => hasLease)) return true;
    if (isRequired(host) || !visits.isTemporary) throw leases.notACopy(stack, host);
    // These objects belong to a stack of the same name in another backend.
    return false;
  });
  return { visited, unread: visits.hosts.filter((_, index) => found[index] === undefined) };
}

/** Runs the work with connections to the hosts, outside a run of Pulumi, and then closes them. */
export async function withTemporaryHosts<T>(
  { config, leases, signal }: TemporaryClusterRun,
  stack: string,
  work: (hosts: StackHosts, name: StackName) => Promise<T>,
): Promise<T> {
  const name = { stack, project: readProjectName(leases.backend.directory) };
  const prefix = urnPrefixForStack(name);
  return withOpenHosts({ config: await config(), resources: [], prefix }, signal, (hosts) => {
    hosts.pool.isChanging = true;
    return work(hosts, name);
  });
}
