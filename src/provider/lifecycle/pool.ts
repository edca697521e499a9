/** The connections of one provider process, with the limits, queues and lock of its changes. */
import { ClusterHelmReleases } from "../../clients/helm/releases";
import { HostPathChecker } from "../../clients/host/faults";
import { ClusterLock } from "../rollout/clusterLock";
import { MemberRollout, RolloutQueue } from "../rollout/rollout";
import { ReportedHostFailures } from "../../clients/host/failures";
import { hostNameNow } from "../../base/configSchema";
import { TaskLimiter } from "../../base/limit";
import { getOrCreate } from "../../contract/collections";
import { SiteConnections } from "../../observation/connections";

const BUILDS_AT_ONCE = 2;
/** Each copy asks the host which paths it lacks. Parallel copies would send shared paths twice. */
const COPIES_PER_HOST = 1;
/** Long work on images leaves SSH sessions for everything else. */
const VOLUMES_PER_HOST = 3;

export interface HostLimits {
  /** VMs that start, stop or restart. */
  vms: TaskLimiter;
  /** Operations on images. */
  volumes: TaskLimiter;
  builds: TaskLimiter;
  copies: TaskLimiter;
}

export class HostPool extends SiteConnections {
  private readonly limits = new Map<string, HostLimits>();
  private readonly faultsOf = new Map<string, HostPathChecker>();
  /** Machine-id -> the name under which it was found first. */
  private readonly machines = new Map<string, string>();
  /** Builds on the operator's machine. */
  readonly builds = new TaskLimiter(BUILDS_AT_ONCE, "a build slot on this machine");
  /** Moves share the link of this machine, so a second one would keep both VMs down for longer. */
  readonly moves = new TaskLimiter(1, "the move of another VM");
  readonly failures = new ReportedHostFailures();
  /** Host -> the NixOS system that this run changes it to. */
  readonly newSystems = new Map<string, string>();
  readonly systemChanges = new RolloutQueue(new TaskLimiter(1, "the switch of another host"), {
    what: "the switch or the reboot",
    remedy: (failed) =>
      `Fix ${failed} first, or set maintenance: true for it. Maintenance allows no creation: ` +
      "take what is new on it out of the site until then.",
  });

  readonly clusterLock: ClusterLock = new ClusterLock({
    names: () => this.names().filter((name) => this.closed(name) === undefined),
    get: (name) => this.get(name),
    forRenewal: (name) => (this.lockConnections ??= new SiteConnections(this.config)).get(name),
  });

  private lockConnections: SiteConnections | undefined;
  private memberChanges: MemberRollout | undefined;
  private addOns: ClusterHelmReleases | undefined;

  /** The changes of the cluster's members that are under way. */
  rollout(): MemberRollout {
    return (this.memberChanges ??= new MemberRollout(this.cluster().config));
  }

  releases(): ClusterHelmReleases {
    return (this.addOns ??= new ClusterHelmReleases(this.cluster(), this.config.helm));
  }

  faults(oldOrNewName: string, script: "directories" | "obstacles"): HostPathChecker {
    const host = this.get(oldOrNewName);
    const key = `${host.name} ${script}`;
    return getOrCreate(this.faultsOf, key, () => new HostPathChecker(host, script));
  }

  limitsOf(oldOrNewName: string): HostLimits {
    const name = hostNameNow(this.config, oldOrNewName);
    return getOrCreate(this.limits, name, () => ({
      vms: new TaskLimiter(this.configOf(name).parallelism, `a slot for VMs on ${name}`),
      volumes: new TaskLimiter(VOLUMES_PER_HOST, `a slot for volumes on ${name}`),
      builds: new TaskLimiter(BUILDS_AT_ONCE, `a build slot on ${name}`),
      copies: new TaskLimiter(COPIES_PER_HOST, `a slot for copies to ${name}`),
    }));
  }

  /**
   * Records the machine under this name. Returns the other name under which it is known, if there
   * is one.
   */
  registerMachine(oldOrNewName: string, machineId: string): string | undefined {
    const name = hostNameNow(this.config, oldOrNewName);
    const first = getOrCreate(this.machines, machineId, () => name);
    return first === name ? undefined : first;
  }

  override close(): void {
    this.clusterLock.close();
    this.lockConnections?.close();
    super.close();
  }
}
