/**
 * Erases all that a copy has. The records on the hosts decide, so this also works after a crash,
 * with a broken cluster, and from a checkout whose site is different or has errors. The state stays
 * until the end, because only it knows the hosts of the holder's branch.
 */
import { existsSync } from "node:fs";
import { z } from "zod";
import type { ProviderConfig } from "../../base/configSchema";
import { prefixOf } from "../../base/urn";
import type { StackName } from "../../base/urn";
import { COMPONENTS, siteOf } from "../../contract/components";
import { StackHosts } from "../../provider/operations";
import type { Remains } from "../../provider/operations";
import { CliError, EXIT, messageOf } from "../errors";
import { projectName } from "../state/pulumi";
import type { Terminal } from "../terminal";
import { planVisits } from "./hosts";
import type { Visits } from "./hosts";
import type { Held, Leases } from "./leases";

/** One command. */
export interface Run {
  terminal: Terminal;
  leases: Leases;
  signal: AbortSignal;
  /** The hosts of the checkout's site. The first call reads it. */
  config: () => Promise<ProviderConfig>;
}

const exported = z.looseObject({
  deployment: z.looseObject({
    resources: z.array(z.object({ urn: z.string(), type: z.string() })).nullish(),
  }),
});

/** Requires the holder's lock. `keepsNumber`: an empty stack remains. */
export async function erase(run: Run, copy: Held, { keepsNumber = false } = {}): Promise<void> {
  const { terminal, leases, signal } = run;
  const { backend } = leases;
  const { stack } = copy;
  await backend.requireIdle(stack);
  const text = await backend.export(stack);
  const state = exported.parse(JSON.parse(text));
  const visits = await visitsOf(run, stack, text);
  const config = (): Promise<ProviderConfig> => Promise.resolve(visits.config);
  await onHosts({ ...run, config }, stack, async (hosts, name) => {
    const visited = await findHosts(run, hosts, name, visits);
    await leases.write({ ...copy, lease: { ...copy.lease, removing: true } });
    const targets = (state.deployment.resources ?? []).filter(isTheUsers);
    const destroy = ["destroy", "--refresh=false", "--target-dependents"];
    destroy.push(...targets.map(({ urn }) => `--target=${urn}`));
    if (targets.length > 0 && !(await backend.deploy(stack, destroy, signal))) {
      const remedy = `Fix the error above, or drop them: pulumi state delete --stack ${stack} URN`;
      throw new CliError(`${stack} still has resources of your own program`, EXIT.failed, remedy);
    }
    await terminal.during(`erasing ${stack}`, () => hosts.removeCopy(name, visited));
    const [left] = await hosts.remainsOf(name, visited);
    if (left === undefined) return;
    const what = `${left.host} still has ${left.paths.join(", ")}`;
    throw new CliError(what, EXIT.failed, `Make sure that no up of ${stack} runs, and try again.`);
  });
  if (!keepsNumber) return backend.remove(stack);
  const deployment = { ...state.deployment, resources: [], pending_operations: [] };
  await backend.import(stack, JSON.stringify({ ...state, deployment }));
}

/** Without a readable site, the removal uses the hosts and the credentials in the state. */
async function visitsOf({ config, terminal }: Run, stack: string, state: string): Promise<Visits> {
  const site = await config().catch((error: unknown) => {
    terminal.note(`warning: ${stack} is removed without the site: ${messageOf(error)}`);
    return undefined;
  });
  const visits = planVisits(state, site);
  if (site !== undefined) return visits;
  // The key files in the state may be those of another machine.
  const identityFiles = visits.config.identityFiles.filter((file) => existsSync(file));
  return { ...visits, config: { ...visits.config, identityFiles } };
}

/** The hosts on which the copy is erased. Throws if the stack may be a lasting one. */
async function findHosts(
  { leases, signal, terminal }: Run,
  hosts: StackHosts,
  name: StackName,
  visits: Visits,
): Promise<string[]> {
  const { stack } = name;
  const isRequired = (host: string): boolean => visits.required.includes(host);
  const look = (host: string): Promise<Remains[] | undefined> =>
    hosts.remainsOf(name, [host]).catch((error: unknown) => {
      if (isRequired(host) || signal.aborted) throw error;
      terminal.note(`warning: skipped ${host}, which has no VM of ${stack}: ${messageOf(error)}`);
      return undefined;
    });
  const found = await Promise.all(visits.hosts.map(look));
  return visits.hosts.filter((host, index) => {
    const remains = found[index];
    if (remains === undefined) return false;
    if (remains.every(({ isCopy }) => isCopy)) return true;
    if (isRequired(host) || !visits.isCopy) throw leases.notACopy(stack, host);
    // These objects belong to a stack of the same name in another backend.
    return false;
  });
}

/** What a program has added to the site may outlive the VMs, such as a DNS record. */
export function isTheUsers({ urn, type }: { urn: string; type: string }): boolean {
  if (type.startsWith("kubernetes:")) return siteOf(urn) === undefined;
  return !["pulumi:", "microvm:", COMPONENTS].some((ours) => type.startsWith(ours));
}

export async function onHosts<T>(
  { config, leases, signal }: Run,
  stack: string,
  work: (hosts: StackHosts, name: StackName) => Promise<T>,
): Promise<T> {
  const name = { stack, project: projectName(leases.backend.directory) };
  const prefix = prefixOf(name);
  const hosts = new StackHosts({ config: await config(), resources: [], prefix }, signal);
  hosts.pool.isChanging = true;
  try {
    return await work(hosts, name);
  } finally {
    hosts.close();
  }
}
