/**
 * Erases all that a copy has. The records on the hosts decide, so this also works after a crash,
 * with a broken cluster, and from a checkout with other VMs. The state stays until the end, because
 * only it knows the hosts of the holder's branch.
 */
import { z } from "zod";
import type { HostConfig, ProviderConfig } from "../../base/configSchema";
import { prefixOf } from "../../base/urn";
import type { StackName } from "../../base/urn";
import { COMPONENTS, siteOf } from "../../contract/components";
import { StackHosts } from "../../provider/operations";
import { CliError, EXIT } from "../errors";
import { projectName } from "../state/pulumi";
import { merged, parseState } from "../state/state";
import type { Terminal } from "../terminal";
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
  const config = async () => withRecordedHosts(await run.config(), parseState(text)?.config);
  await onHosts({ ...run, config }, stack, async (hosts, name) => {
    const lasting = (await hosts.remainsOf(name)).find(({ isCopy }) => !isCopy);
    if (lasting !== undefined) throw leases.notACopy(stack, lasting.host);
    await leases.write({ ...copy, lease: { ...copy.lease, removing: true } });
    const targets = (state.deployment.resources ?? []).filter(isTheUsers);
    const destroy = ["destroy", "--refresh=false", "--target-dependents"];
    destroy.push(...targets.map(({ urn }) => `--target=${urn}`));
    if (targets.length > 0 && !(await backend.deploy(stack, destroy, signal))) {
      const remedy = `Fix the error above, or drop them: pulumi state delete --stack ${stack} URN`;
      throw new CliError(`${stack} still has resources of your own program`, EXIT.failed, remedy);
    }
    await terminal.during(`erasing ${stack}`, () => hosts.removeCopy(name));
    const [left] = await hosts.remainsOf(name);
    if (left === undefined) return;
    const what = `${left.host} still has ${left.paths.join(", ")}`;
    throw new CliError(what, EXIT.failed, `Make sure that no up of ${stack} runs, and try again.`);
  });
  if (!keepsNumber) return backend.remove(stack);
  const deployment = { ...state.deployment, resources: [], pending_operations: [] };
  await backend.import(stack, JSON.stringify({ ...state, deployment }));
}

/** What a program has added to the site may outlive the VMs, such as a DNS record. */
function isTheUsers({ urn, type }: { urn: string; type: string }): boolean {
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

/** The hosts of the checkout, and the other machines that the copy has used. Pure. */
export function withRecordedHosts(site: ProviderConfig, recorded = site): ProviderConfig {
  const route = ({ address, port, jump }: HostConfig): string =>
    `${jump?.address ?? ""} ${address} ${port}`;
  const isKnown = (host: HostConfig): boolean =>
    Object.values(site.hosts).some((one) => {
      return one.hostKey === host.hostKey || route(one) === route(host);
    });
  const further = Object.entries(recorded.hosts)
    .filter(([, host]) => !isKnown(host))
    .map(([name, host]): [string, HostConfig] => [
      Object.hasOwn(site.hosts, name) ? `${name}-of-the-copy` : name,
      { ...host, retired: false, maintenance: false },
    ]);
  // The key files in the state may be those of another machine.
  return merged(site, { ...recorded, hosts: Object.fromEntries(further), identityFiles: [] });
}
