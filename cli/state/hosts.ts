/** Reads the hosts of a stack as a refresh does: one connection and one probe for each. */
import { withoutParents } from "../../base/urn";
import type { FailureNotice } from "../../contract/notices";
import { InitFailed, ProviderError } from "../../base/errors";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { parseRecord } from "../../base/record";
import { HostPool } from "../../provider/lifecycle/pool";
import { nameOf } from "../../base/configSchema";
import type { Closed } from "../../base/configSchema";
import { silentLog } from "../../base/log";
import type { Context } from "../../provider/lifecycle/resource";
import { RESOURCES } from "../../provider/resources";
import { BYTES_PER_MIB } from "../../provider/resources/volume/state";
import type { ValueMap } from "../../base/wire";
import { messageOf } from "../errors";
import { interruptible } from "../interrupt";
import type { Terminal } from "../terminal";
import { readState } from "./state";
import type { FromSite, StackFlags, StackState, StateResource } from "./state";

const READ_SECONDS = 120;

/** What was found of one resource. */
export interface ResourceStatus {
  resource: StateResource;
  /** Undefined: it could not be read, or it is gone. */
  observed: ValueMap | undefined;
  condition: "ok" | "drifted" | "gone" | "unread" | Closed;
  /** Drifted paths. */
  paths: string[];
  /** Why it could not be read. */
  reason: string;
  /** What the provider warns of. */
  warnings: readonly string[];
}

/** A thing on a host with a record of this stack, which the state does not know. */
export interface Orphan {
  host: string;
  kind: "VM" | "volume";
  /** `kw1`, or `kw1.var`. */
  name: string;
  urn: string;
  /** What it is, for people. */
  text: string;
}

export interface HostStatus {
  host: string;
  /** Why it is not contacted. Absent: it is. */
  closed?: Closed;
  /** Empty if it answers. */
  reason: string;
  remedy: string;
  orphans: Orphan[];
}

export interface Observations {
  hosts: HostStatus[];
  resources: ResourceStatus[];
}

/** Runs work that may change the hosts of the stack. Ctrl-C cancels it. */
export async function withHosts<T>(
  terminal: Terminal,
  { directory, stack }: StackFlags,
  work: (stackHosts: StackHosts, state: StackState) => Promise<T>,
  fromSite?: FromSite,
): Promise<T> {
  const state = await readState(terminal, directory, stack, fromSite);
  return interruptible(async (signal) => {
    const stackHosts = new StackHosts(state, signal);
    stackHosts.pool.isChanging = true;
    try {
      return await work(stackHosts, state);
    } finally {
      stackHosts.close();
    }
  });
}

/** The hosts of a stack. Close it afterwards. */
export class StackHosts {
  readonly pool: HostPool;
  private readonly failures = new Map<string, FailureNotice>();
  private readonly warnings = new Map<string, string[]>();

  constructor(
    private readonly state: StackState,
    readonly signal: AbortSignal,
  ) {
    this.pool = new HostPool(state.config);
  }

  close(): void {
    this.pool.close();
  }

  /** `onStatus` receives each status line that differs from the previous one. */
  context(urn: string, onStatus: (text: string) => void = () => undefined): Context {
    let last = "";
    return {
      urn,
      deadline: Date.now() + READ_SECONDS * 1000,
      workSeconds: READ_SECONDS,
      signal: this.signal,
      status: (text) => {
        if (text !== last) onStatus(text);
        last = text;
      },
      pool: this.pool,
      log: {
        ...silentLog,
        warning: (of, text) => this.warnings.set(of, [...(this.warnings.get(of) ?? []), text]),
        notice: (notice) => {
          if (notice.kind === "failure") this.failures.set(notice.urn, notice);
        },
      },
    };
  }

  async observe(): Promise<Observations> {
    const hosts = await Promise.all(this.hostNames().map((host) => this.observeHost(host)));
    const resources = await Promise.all(
      this.state.resources.map((one) => this.observeResource(one)),
    );
    return { hosts, resources };
  }

  /** The site's hypervisors, and retired hypervisors that still have resources in the state. */
  private hostNames(): string[] {
    const used = this.state.resources.flatMap(({ inputs: { host } }) =>
      typeof host === "string" ? [this.pool.nameOf(host)] : [],
    );
    return [...new Set([...this.pool.names(), ...used])].sort();
  }

  facts(host: string): Promise<HostFacts> {
    return this.pool.get(host).read(this.context(host));
  }

  private async observeHost(host: string): Promise<HostStatus> {
    const closed = this.pool.closed(host);
    if (closed !== undefined) {
      return { host, closed, reason: `${closed}: not contacted`, remedy: "", orphans: [] };
    }
    try {
      const facts = await this.facts(host);
      return { host, reason: "", remedy: "", orphans: orphansOf(host, facts, this.state) };
    } catch (error) {
      const isOurs = error instanceof ProviderError;
      const [reason, remedy] = isOurs ? [error.what, error.remedy ?? ""] : [messageOf(error), ""];
      return { host, reason, remedy, orphans: [] };
    }
  }

  private async observeResource(resource: StateResource): Promise<ResourceStatus> {
    const { urn, type, id, inputs, outputs } = resource;
    const bound = RESOURCES.get(type);
    const status = { resource, observed: undefined, paths: [], reason: "", warnings: [] };
    const { host } = inputs;
    const closed = typeof host === "string" ? this.pool.closed(host) : undefined;
    if (closed !== undefined) return { ...status, observed: outputs, condition: closed };
    if (bound === undefined)
      return { ...status, condition: "unread", reason: `unknown type ${type}` };
    try {
      const found = await bound.read(this.context(urn), id, inputs, outputs);
      if (found === undefined) return { ...status, condition: "gone" };
      const observed = found.properties;
      const paths = [...bound.diff(observed, inputs, inputs, []).keys()].sort();
      const condition = paths.length === 0 ? "ok" : "drifted";
      return { ...status, observed, paths, condition, warnings: this.warnings.get(urn) ?? [] };
    } catch (error) {
      const reason = error instanceof InitFailed ? error.reasons.join("\n") : messageOf(error);
      return { ...status, condition: "unread", reason: this.failures.get(urn)?.what ?? reason };
    }
  }
}

/** Records of this stack that the state does not know. Pure. */
export function orphansOf(
  host: string,
  { machineId, records, vms, images }: Pick<HostFacts, "machineId" | "records" | "vms" | "images">,
  { config, resources, prefix }: Pick<StackState, "config" | "resources" | "prefix">,
): Orphan[] {
  // A VM that was created again on another host has the URN of the old one. After a failed rename
  // of a host, the configuration has the same machine under both names.
  const isElsewhere = ({ inputs }: StateResource): boolean => {
    const { host: recorded } = inputs;
    const name = typeof recorded === "string" ? nameOf(config, recorded) : host;
    const isOther = name !== host && inputs["machineId"] !== machineId;
    return isOther && Object.hasOwn(config.hosts, name);
  };
  const here = resources.filter((resource) => !isElsewhere(resource));
  const known = new Set(here.map(({ urn }) => withoutParents(urn)));
  return [...records]
    .flatMap(([key, text]): Orphan[] => {
      const [directory = "", name = ""] = key.split("/");
      const record = parseRecord(text);
      if (record === undefined || !record.urn.startsWith(prefix)) return [];
      if (known.has(withoutParents(record.urn))) return [];
      const { urn } = record;
      if (directory === "vms") {
        const runs = vms.get(name)?.active === "active";
        return [{ host, kind: "VM", name, urn, text: runs ? "a running VM" : "a stopped VM" }];
      }
      if (directory !== "volumes") return [];
      const image = record.image ?? "";
      const bytes = images.get(image)?.sizeBytes;
      const size =
        bytes === undefined ? "its image is missing" : `${Math.ceil(bytes / BYTES_PER_MIB)} MiB`;
      const what = record.phase === "retained" ? "a retained volume" : "a volume";
      return [{ host, kind: "volume", name, urn, text: `${what}, ${size}: ${image}` }];
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}
