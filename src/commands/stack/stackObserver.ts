/** Reads the hosts and the cluster of a stack without the engine. Changes nothing. */
import type { ClosedHostReason } from "../../base/configSchema";
import { InitFailed, ProviderError, errorText } from "../../base/errors";
import { silentLog } from "../../base/log";
import { asRead, asUnread, recordGaps, takeReading } from "../../base/reading";
import type { Reading, UnreadPart } from "../../base/reading";
import { within } from "../../base/wait";
import type { WireMap } from "../../base/wire";
import { readFlux } from "../../clients/flux/view";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import { locateVm } from "../../clients/host/vmPlace";
import type { ObjectApi } from "../../clients/kube/objectClient";
import {
  hasBgp,
  hasMetalLb,
  listPolicies,
  listCiliumIpPools,
} from "../../clients/kube/servicePools";
import type { L2AnnouncementPolicy, LoadBalancerIpPool } from "../../clients/kube/servicePools";
import { listLoadBalancers } from "../../clients/kube/services";
import type { LoadBalancerService } from "../../clients/kube/services";
import type { FaultAndRemedy } from "../../contract/faults";
import type { Notice } from "../../contract/notices";
import { inputs as hypervisorInputs } from "../../contract/resources/hypervisor";
import { MOVING_STATUS } from "../../contract/resources/vm";
import type { HostPool } from "../../provider/lifecycle/pool";
import type { Context } from "../../provider/lifecycle/resource";
import { lookAtForgottenHost } from "../../observation/returnedHosts";
import { hostHasStackRecords, lostRecordsError } from "../../observation/stackRecords";
import { readAppsStatus, unreadApps, withStrayDirectories } from "../../observation/apps";
import type { AppsStatus } from "../../observation/apps";
import { listImageFileSystems } from "../../observation/data";
import type { ImageFileSystem } from "../../observation/data";
import { otherMachineError } from "../../observation/machineId";
import { hasRecoveryRecord } from "../../recovery/observation";
import { isApiStopped } from "../../observation/stoppedCluster";
import { freeHostCapacity } from "../../provider/commands/hostChecks";
import type { FreeHostCapacity } from "../../provider/commands/hostChecks";
import { readResource } from "../../provider/commands/read";
import { isResource, selectResources, viewResource } from "../pulumi/resources";
import { hostOrphans } from "./orphans";
import type { Orphan } from "./orphans";
import { observeRetention } from "../../pvcs/commands/releasedVolumes";
import type { RetentionStatus } from "../../pvcs/commands/releasedVolumes";
import { releaseHostPool, takeHostPool } from "./sharedLogins";
import { findResourceHost } from "./stack";
import type { Stack, StackResource } from "./stack";

const READ_SECONDS = 120;

/** The states of a member that has joined and works. They show that the API answers. */
export const JOINED_STATES = ["ready", "cordoned", "draining", "drained"];

/** What was found of one resource. */
export interface ResourceStatus {
  resource: StackResource;
  /** Undefined: it could not be read, or it is gone. */
  observed: StackResource["outputs"] | undefined;
  condition: "ok" | "drifted" | "gone" | "unread" | ClosedHostReason;
  paths: string[];
  /** Why it could not be read. */
  reason: string;
  remedy?: string | undefined;
  /** What the provider has warned of, also if the read then failed. */
  warnings: readonly string[];
  /** Those of the warnings that threaten data or the cluster. */
  faults?: readonly string[];
  /** Of a VM whose move has not ended: the host that has its data. */
  movingOn?: string | undefined;
}

export interface HostStatus {
  host: string;
  /** Why it is not contacted. Absent: it is. */
  closed?: ClosedHostReason;
  /** Empty if it answers. */
  reason: string;
  remedy: string;
  orphans: Orphan[];
  /** Absent if the host was not read, or is not in the state. */
  room?: FreeHostCapacity | undefined;
  disks?: ImageFileSystem[];
  /** Present if it answers, but is another machine, or has lost the records of the stack. */
  loss?: FaultAndRemedy | undefined;
  /** It has the record of a recovery that runs, or was interrupted. */
  isInRecovery?: boolean;
  /** By how much its clock is ahead of this machine's. Absent if it is unread. */
  clockOffsetSeconds?: number | undefined;
  /** The site has `checks.clock: require` for it. */
  isClockRequired?: boolean;
  /** What could not be read of a host that answers. */
  gaps?: UnreadPart[];
}

export interface StackObservations {
  hosts: HostStatus[];
  resources: ResourceStatus[];
}

/** The Services of the type LoadBalancer. The other fields are read only if one has no node. */
export interface ServiceObservations {
  services: LoadBalancerService[];
  pools: LoadBalancerIpPool[];
  policies: L2AnnouncementPolicy[];
  hasBgp: boolean;
  hasMetalLb: boolean;
}

/** Holds the connections to the hosts. Close it afterwards. */
export class StackObserver {
  readonly pool: HostPool;
  private readonly failures = new Map<string, Notice<"failure">>();
  private readonly warnings = new Map<string, string[]>();
  private readonly faults = new Set<string>();
  private readonly images = new Map<string, string>();

  constructor(
    protected readonly state: Stack,
    readonly signal: AbortSignal,
  ) {
    this.pool = takeHostPool(state.config);
  }

  close(): void {
    releaseHostPool(this.pool);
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
          if (notice.kind === "fault") this.faults.add(notice.text);
          if (notice.kind === "image") this.images.set(notice.urn, notice.identity);
        },
      },
    };
  }

  /**
   * Reads the hosts as a refresh does: one connection and one probe for each. `onMembers` gets the
   * hosts and the members early, because they tell whether further reads of the API can work.
   */
  async observe(
    project = process.cwd(),
    onMembers?: (found: StackObservations) => void,
  ): Promise<StackObservations> {
    this.pool.readsAllMembers = true;
    const hosts = await Promise.all(this.hostNames().map((host) => this.observeHost(host)));
    const tell = (resources: ResourceStatus[]): void => onMembers?.({ hosts, resources });
    return { hosts, resources: await this.observeResources(this.state.resources, project, tell) };
  }

  observeResources(
    all: readonly StackResource[],
    project: string,
    onMembers?: (members: ResourceStatus[]) => void,
  ): Promise<ResourceStatus[]> {
    const reads = new Map(all.map((one) => [one, this.observeWithWarnings(one, project)]));
    const ofMembers = [...reads].flatMap(([one, read]) => (isResource(one, "K0sNode") ? read : []));
    void Promise.all(ofMembers).then(onMembers);
    return Promise.all(reads.values());
  }

  private async observeWithWarnings(one: StackResource, project: string): Promise<ResourceStatus> {
    const status = await this.observeResource(one, project);
    const warnings = this.warnings.get(one.urn) ?? [];
    return { ...status, warnings, faults: warnings.filter((text) => this.faults.has(text)) };
  }

  /** Undefined for a site without a cluster, like the results of the next methods. */
  observeServices(found: StackObservations): Promise<Reading<ServiceObservations> | undefined> {
    return this.readFromApi(found, "the Services", readServices);
  }

  observeVolumes(
    found: StackObservations,
  ): Promise<Reading<RetentionStatus | undefined> | undefined> {
    const hasKey = this.state.config.cluster?.retainVolumes === true;
    return this.readFromApi(found, "the retained volumes", (api) => observeRetention(api, hasKey));
  }

  /** Reads the workloads and the PVCs. `now`: the time by the clocks of the site. */
  async observeApps(
    found: StackObservations,
    now: number,
    listSnapshotsHere?: Context["listSnapshotsHere"],
  ): Promise<AppsStatus | undefined> {
    const context = this.findApi(found);
    if (context === undefined) return undefined;
    if (!context.isRead) return unreadApps(context);
    const reading = readAppsStatus({ ...context.value, listSnapshotsHere }, "all", now);
    return withStrayDirectories(context.value, reading);
  }

  /** The revisions that Flux's Kustomizations have applied. Undefined for a stack without Flux. */
  async observeRevisions(found: StackObservations): Promise<Reading<string[]> | undefined> {
    const hasFlux = this.state.resources.some((one) =>
      isResource(one, "FluxHandOver", "FluxWatch"),
    );
    return hasFlux ? this.readFromApi(found, "the revisions of Flux", readRevisions) : undefined;
  }

  private async readFromApi<T>(
    found: StackObservations,
    part: string,
    read: (objects: ObjectApi) => Promise<T>,
  ): Promise<Reading<T> | undefined> {
    const context = this.findApi(found);
    if (context?.isRead !== true) return context;
    const objects = this.pool.cluster().objects(within(context.value, ANSWER_SECONDS));
    return takeReading(part, read(objects));
  }

  /** The context for requests, unless the members already show that the API does not answer. */
  private findApi({ hosts, resources }: StackObservations): Reading<Context> | undefined {
    const skip = (reason: string): UnreadPart =>
      asUnread({ part: "the apps and their PVCs", reason, skipped: "no API" });
    const ready = answeringMember(resources);
    if (ready !== undefined && !isApiStopped(this)) return asRead(this.context(ready.resource.urn));
    if (this.state.resources.some((one) => isResource(one, "K0sCluster"))) {
      return skip(
        isApiStopped(this) ? "the cluster is stopped" : "no member of the cluster is ready",
      );
    }
    // After a destroy or the loss of the state, the images still have the cluster and its PVCs.
    const hasImages = hosts.some(({ orphans }) => orphans.length > 0);
    if (!hasImages || this.state.config.cluster === undefined) return undefined;
    return skip("the cluster is not in the state");
  }

  /** The identity of the image that goes with this volume. Undefined if it was not read. */
  async identifyImage(volume: StackResource): Promise<string | undefined> {
    await this.observeResource(volume, process.cwd());
    return this.images.get(volume.urn);
  }

  /** The site's hypervisors, and retired hypervisors that still have resources in the state. */
  protected hostNames(): string[] {
    const used = this.state.resources.flatMap((one) => this.hostOf(one) ?? []);
    return [...new Set([...this.pool.names(), ...used])].sort();
  }

  protected hypervisorOf(name: string): StackResource | undefined {
    return this.state.resources.find(
      (one) => isResource(one, "Hypervisor") && this.hostOf(one) === name,
    );
  }

  private hostOf(resource: StackResource): string | undefined {
    return findResourceHost(this.state.config, resource);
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
      const wanted = hypervisorInputs.safeParse(this.hypervisorOf(host)?.inputs).data;
      const room = wanted && freeHostCapacity(facts, wanted, this.state.prefix);
      const unknown = hostOrphans(host, facts, this.state);
      const { prefix, resources } = this.state;
      const { orphans, gaps } = await withoutMovedVms(this.context(prefix), unknown, resources);
      const disks = listImageFileSystems(host, facts);
      const error = this.findLoss(host, facts);
      const loss = error && { what: error.what, remedy: error.remedy ?? "" };
      const isInRecovery = hasRecoveryRecord(facts, prefix);
      const clock = {
        clockOffsetSeconds: facts.clockSeconds - facts.readAtSeconds,
        isClockRequired: wanted?.checks.clock === "require",
      };
      const seen = { orphans, room, disks, loss, isInRecovery, ...clock, gaps };
      return { host, reason: "", remedy: "", ...seen };
    } catch (error) {
      const isOurs = error instanceof ProviderError;
      const [reason, remedy] = isOurs ? [error.what, error.remedy ?? ""] : [errorText(error), ""];
      return { host, reason, remedy, orphans: [] };
    }
  }

  private findLoss(host: string, facts: HostFacts): ProviderError | undefined {
    const { machineId } = viewResource("Hypervisor", this.hypervisorOf(host)).outputs;
    if (machineId !== undefined && machineId !== facts.machineId) {
      return otherMachineError(facts, host, machineId);
    }
    const hadVms = this.vmsOn((one) => one === host).length > 0;
    const isEmptied = hadVms && !hostHasStackRecords(facts, this.state.prefix);
    return isEmptied ? lostRecordsError(host) : undefined;
  }

  private vmsOn(matches: (host: string) => boolean): string[] {
    return selectResources(this.state.resources, "MicroVm").flatMap(({ inputs: { host, name } }) =>
      host && name && matches(this.pool.nameOf(host)) ? name : [],
    );
  }

  /** The hosts with `forget: true` that are back, and endanger what has replaced their VMs. */
  async observeReturnedHosts(): Promise<(FaultAndRemedy & { host: string })[]> {
    const forgotten = this.pool.names().filter((host) => this.pool.closed(host) === "forgotten");
    const found = forgotten.map(async (host) => {
      const elsewhere = this.vmsOn((one) => one !== host);
      const fault = await lookAtForgottenHost(this.context(this.state.prefix), host, elsewhere);
      return fault === undefined ? [] : [{ host, ...fault }];
    });
    return (await Promise.all(found)).flat();
  }

  /** Reads one resource, as a refresh does. */
  async observeResource(
    resource: StackResource,
    project: string,
  ): Promise<Omit<ResourceStatus, "warnings">> {
    const { urn, inputs, outputs } = resource;
    const status = { resource, observed: undefined, paths: [], reason: "" };
    const { host } = inputs;
    const closed = typeof host === "string" ? this.pool.closed(host) : undefined;
    if (closed !== undefined) return { ...status, observed: outputs, condition: closed };
    try {
      const found = await readResource({ ...this.context(urn), project }, resource);
      if (found === undefined) return { ...status, condition: "gone" };
      const { observed, paths } = found;
      const condition = paths.length === 0 ? "ok" : "drifted";
      const movingOn = await this.locateMovingVm(resource, observed);
      return { ...status, observed, paths, condition, movingOn };
    } catch (error) {
      const reason = error instanceof InitFailed ? error.reasons.join("\n") : errorText(error);
      const { what = reason, remedy } = this.failures.get(urn) ?? {};
      return { ...status, condition: "unread", reason: what, remedy };
    }
  }

  /** The output `movedFrom` cannot tell the place: it repeats the input, also after the move. */
  private async locateMovingVm(
    { urn }: StackResource,
    outputs: WireMap,
  ): Promise<string | undefined> {
    if (!isResource({ urn }, "MicroVm")) return undefined;
    const { status, name, host, movedFrom } = viewResource("MicroVm", { outputs }).outputs;
    if (status !== MOVING_STATUS || !name || !host) return undefined;
    const others = movedFrom === undefined ? [] : [movedFrom];
    return (await locateVm(this.pool, this.context(urn), name, host, others)).host;
  }
}

async function readServices(objects: ObjectApi): Promise<ServiceObservations> {
  const services = await listLoadBalancers(objects);
  if (services.every(({ node }) => node !== undefined)) {
    return { services, pools: [], policies: [], hasBgp: false, hasMetalLb: false };
  }
  const [pools, policies, usesBgp, usesMetalLb] = await Promise.all([
    listCiliumIpPools(objects),
    listPolicies(objects),
    hasBgp(objects),
    hasMetalLb(objects),
  ]);
  return { services, pools, policies, hasBgp: usesBgp, hasMetalLb: usesMetalLb };
}

async function readRevisions(objects: ObjectApi): Promise<string[]> {
  const view = await readFlux(objects, ["Kustomization"]);
  const applied = [...view.values()].map(({ status }) => status.lastAppliedRevision);
  return [...new Set(applied)].filter((revision) => revision !== "");
}

const answeringMember = (resources: readonly ResourceStatus[]): ResourceStatus | undefined =>
  resources.find(
    ({ resource, observed, condition }) =>
      isResource(resource, "K0sNode") &&
      (condition === "ok" || condition === "drifted") &&
      JOINED_STATES.some((status) => status === observed?.status),
  );

/** Drops what the state has on another host, unless the hosts confirm that it is there. */
async function withoutMovedVms(
  context: Context,
  orphans: readonly Orphan[],
  resources: readonly StackResource[],
): Promise<{ orphans: Orphan[]; gaps: UnreadPart[] }> {
  const { pool } = context;
  const gaps: UnreadPart[] = [];
  const tryRead = recordGaps(gaps);
  const isLeftOver = async ({ host, name, urn, outdatedCopyOf }: Orphan): Promise<boolean> => {
    const recorded = resources.find((one) => one.urn === urn)?.inputs.host;
    if (typeof recorded !== "string" || outdatedCopyOf !== undefined) return true;
    if (pool.closed(recorded) !== undefined) return false;
    const [vm = ""] = name.split(".");
    const place = await tryRead(
      `the place of ${vm}`,
      locateVm(pool, context, vm, recorded, [host]),
    );
    return place !== undefined && place.host !== host;
  };
  const verdicts = await Promise.all(orphans.map(isLeftOver));
  return { orphans: orphans.filter((_, index) => verdicts[index]), gaps };
}
