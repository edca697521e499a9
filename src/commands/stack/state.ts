/** The state of a stack: what the provider manages, and how it reaches the hosts. */
import type { ProviderConfig } from "../../base/configSchema";
import { parseProviderConfig } from "../../base/parseConfig";
import { urnStackPrefix } from "../../base/urn";
import { WIRE_SIG_KEY, SecretValue, toPropertyMap, toWireValue } from "../../base/wire";
import type { WireValue, WireMap } from "../../base/wire";
import { clusterJson } from "../../../components/providerInputs";
import { readUrnPrefix } from "../pulumi/config";
import { parseDeployment, exportState } from "../pulumi/stacks";
import type { ExportedResource } from "../pulumi/stacks";
import { runInterruptibly } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { loadSiteModel, hostsConfig } from "./site";
import type { Stack } from "./stack";
import { withOpenHosts, StackHosts } from "./stackHosts";

const PROVIDER = "pulumi:providers:microvm";

export interface StackState extends Stack {
  /** The resources of all packages. Absent if the state has no site. */
  declared?: ExportedResource[];
  /** The engine has begun an update or a deletion, and has not recorded its end. */
  isBeingUpdated?: boolean;
}

/** What the site gives if the state is empty. */
export type EmptyStateFallback = "hosts" | "hosts and cluster";

/** Reads the stack's state. If that is empty, the result has only the hosts of the site file. */
export async function readStackState(
  terminal: Terminal,
  flags: StackFlags,
  fromSite: EmptyStateFallback = "hosts",
): Promise<StackState> {
  const recorded = await readRecordedState(terminal, flags);
  return recorded ?? stateOfSite(terminal, flags, fromSite);
}

/** Exports the stack's state, with its secrets. Undefined if it has no provider. */
export async function readRecordedState(
  terminal: Terminal,
  flags: StackFlags,
): Promise<StackState | undefined> {
  const read = (): Promise<string> => exportState(flags, { showsSecrets: true });
  return parseStackExport(await terminal.during("reading the state", read));
}

/**
 * For a state without resources. After `pulumi destroy`, the hosts of the site may still have
 * retained volumes and backups.
 */
async function stateOfSite(
  terminal: Terminal,
  flags: StackFlags,
  fromSite: EmptyStateFallback,
): Promise<StackState> {
  const model = await loadSiteModel(terminal, flags);
  const hasCluster = fromSite === "hosts and cluster" && model.cluster !== undefined;
  return {
    config: await hostsConfig(flags, model, hasCluster ? clusterJson(model) : undefined),
    resources: [],
    prefix: readUrnPrefix(flags),
  };
}

/** Parses the output of `pulumi stack export`. Undefined if the state has no provider. */
export function parseStackExport(text: string): StackState | undefined {
  const { resources, pending } = parseDeployment(text);
  const providers = resources.filter(({ type }) => type === PROVIDER);
  const [provider] = providers;
  if (provider === undefined) return undefined;
  return {
    config: providers.map(({ inputs }) => parseProviderConfig(mapOf(inputs))).reduce(mergeConfigs),
    resources: resources
      .filter((one) => one.type.startsWith("microvm:") && !one.delete)
      .map(({ urn, type, id, inputs, outputs, customTimeouts }) => {
        const limit = customTimeouts?.update ? { updateSeconds: customTimeouts.update } : {};
        return { urn, type, id, inputs: mapOf(inputs), outputs: mapOf(outputs), ...limit };
      }),
    declared: resources.filter((one) => !one.delete),
    prefix: urnStackPrefix(provider.urn),
    // An interrupted creation stays in this list, also after a later `up`.
    isBeingUpdated: pending.some(({ type }) => type !== "creating"),
  };
}

/**
 * The configuration for the hosts of two Sites, because each Site has its own provider. Only one of
 * them can have a cluster: the URNs of two clusters would be equal. A host that has moved from one
 * Site to the other is `retired` in the old one. Otherwise, the first Site takes precedence.
 */
export function mergeConfigs(one: ProviderConfig, other: ProviderConfig): ProviderConfig {
  const hosts = [other, one].flatMap((config) => Object.entries(config.hosts));
  const retiredFirst = hosts.sort(([, a], [, b]) => Number(b.retired) - Number(a.retired));
  return {
    ...other,
    ...one,
    hosts: Object.fromEntries(retiredFirst),
    agent: one.agent || other.agent,
    identityFiles: [...new Set([...one.identityFiles, ...other.identityFiles])],
  };
}

const mapOf = (data: Record<string, unknown>): WireMap =>
  Object.fromEntries(Object.entries(data).map(([key, item]) => [key, valueOf(item)] as const));

function valueOf(data: unknown): WireValue {
  if (Array.isArray(data)) return data.map(valueOf);
  if (typeof data !== "object" || data === null) return toWireValue(data);
  const map = toPropertyMap(data);
  const { plaintext } = map;
  if (map[WIRE_SIG_KEY] === undefined || typeof plaintext !== "string") {
    return mapOf(Object.fromEntries(Object.entries(data)));
  }
  return new SecretValue(toWireValue(JSON.parse(plaintext)));
}

/** Runs work that may change the hosts of the stack. Ctrl-C cancels it. */
export async function withStackHosts<T>(
  terminal: Terminal,
  flags: StackFlags,
  work: (stackHosts: StackHosts, state: StackState) => Promise<T>,
  fromSite?: EmptyStateFallback,
): Promise<T> {
  const state = await readStackState(terminal, flags, fromSite);
  return runInterruptibly((signal) =>
    withOpenHosts(state, signal, (stackHosts) => {
      stackHosts.pool.isChanging = true;
      return work(stackHosts, state);
    }),
  );
}
