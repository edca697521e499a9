/** Reads and changes k0s in one guest. Everything else goes through the API of the cluster. */
import type { Readable } from "node:stream";
import { parseUrn } from "../../base/urn";
import { ProviderError } from "../../base/errors";
import type { GuestFacts } from "../host/facts/guestFacts";
import { isFuture, parseEtcdPeers, certValidity } from "../host/facts/k0sFacts";
import type { K0sFacts } from "../host/facts/k0sFacts";
import type { FixedClusterSettings } from "../../base/record";
import type { MachineClient } from "../host/host";
import type { Call } from "../host/operation";
import type { Parameters } from "../ssh/script";
import type { KubeletRegistration } from "./registration";
import { makeOwnershipRecord } from "../../base/ownership";
import { DAY_MS } from "../../base/wait";
import { dummyJoinToken, parseJoinTokenRole } from "./joinToken";
import type { JoinTokenRole } from "./joinToken";
import type { KubeCert } from "../kube/connection";
import { splitScriptRows } from "../host/rows";

export type { K0sFacts } from "../host/facts/k0sFacts";

/** The provider's client certificate on a controller, if it has one. */
export interface StoredApiIdentity {
  /** The controller has the data of a cluster. */
  hasData: boolean;
  identity: KubeCert | undefined;
}

/** The settings of a cluster that are recorded beside its data. */
export interface NamedClusterSettings extends FixedClusterSettings {
  name: string;
}

/**
 * A controller as the question of `restore` has found it. The guest refuses to stop k0s or to move
 * its data if there is more to lose.
 */
export interface ControllerToRestore {
  hadData: boolean;
  hadQuorum: boolean;
  /** The host names of all controllers of the cluster. */
  controllers: readonly string[];
}

/** An identity is renewed this long before it expires. */
const RENEW_DAYS = 60;
/** Limit for the start of k0s, until its API answers. */
const START_SECONDS = 600;
/** Limit of k0s's own commands. */
const COMMAND_SECONDS = 180;
/** The default grace period of a pod in Kubernetes. */
const POD_SECONDS = 30;
/** For a stop of k0s, and then of its pods in their order. */
const END_SECONDS = 300;
/**
 * The time limit for the API to answer. It may be unavailable for a moment while a controller
 * joins.
 */
const API_SECONDS = 60;
/** A snapshot of a large etcd is some GiB. */
const BACKUP_SECONDS = 3600;
/** How long a join token is valid. It is used at once and then invalidated. */
const TOKEN_EXPIRY = "15m";

/** The methods of `K0sGuest`. Tests replace them. */
export type K0sGuestApi = Pick<K0sGuest, keyof K0sGuest>;

export class K0sGuest {
  constructor(private readonly host: MachineClient<GuestFacts>) {}

  get name(): string {
    return this.host.name;
  }

  /** The facts about k0s. Throws if the guest has no unit k0s. */
  async read(call: Call): Promise<K0sFacts> {
    return this.k0sOf(await this.host.read(call));
  }

  /** Reads the facts again, because k0s itself changes them. */
  async readAgain(call: Call): Promise<K0sFacts> {
    return this.k0sOf(await this.host.readAgain(call));
  }

  /** Seconds by which the guest's clock is ahead of this machine's. */
  async clockOffset(call: Call): Promise<number> {
    const { clockSeconds, readAtSeconds } = await this.host.read(call);
    return clockSeconds - readAtSeconds;
  }

  /**
   * Creates the cluster on this controller, waits until its API answers, and makes the provider's
   * identity.
   */
  found(call: Call, cluster: NamedClusterSettings): Promise<K0sFacts> {
    return this.begin(call, cluster, "yes", START_SECONDS);
  }

  /** Starts k0s with its existing data. Without data, it fails and does not create a cluster. */
  resume(call: Call, cluster: NamedClusterSettings, seconds = START_SECONDS): Promise<K0sFacts> {
    return this.begin(call, cluster, "no", seconds);
  }

  /** Fails if the API records another stack as the owner. `found` and `resume` check this too. */
  async refuseOtherOwner(call: Call, cluster: string): Promise<void> {
    const { stack, project } = parseUrn(call.urn);
    await this.host.ask(call, "k0s-owner-check", { cluster, stack, project });
  }

  /** The status of k0s on a controller, as JSON. Secret: its configuration can have passwords. */
  async status(call: Call): Promise<string> {
    const lines = await this.host.ask(call, "k0s-status", {});
    return Buffer.from(lines[0]?.split("\t")[1] ?? "", "base64").toString();
  }

  /** The etcd members that this controller has recorded. Works without a quorum. */
  async recordedMembers(call: Call, address: string): Promise<K0sFacts["etcdMembers"]> {
    const lines = await this.host.ask(call, "k0s-peers", { address });
    return parseEtcdPeers(lines[0]?.split("\t")[1]);
  }

  /** Makes the provider's identity here if it is missing, is not valid yet, or expires soon. */
  async ensureIdentity(call: Call): Promise<void> {
    const { identity } = await this.read(call);
    if (identity !== undefined && !isFuture(identity.begins) && !certExpiresSoon(identity)) return;
    const made = await this.operate(call, "k0s-identity", {});
    if (!isFuture(made.identity?.begins)) return;
    throw new ProviderError(
      "guest",
      `${this.name}: its clock is ahead, so the identity that it has signed is not valid yet`,
      `Correct the clock of ${this.name} or of this machine, and run up again.`,
    );
  }

  /** Reads the provider's identity. Changes nothing, so it does not renew an expired one. */
  async readIdentity(call: Call): Promise<StoredApiIdentity> {
    const lines = await this.host.ask(call, "k0s-identity-read", {});
    return parseIdentity(splitScriptRows(this.name, "k0s-identity-read", lines));
  }

  /**
   * Records the taints and labels with which the kubelet registers its node. Those that the API
   * sets later come too late for pods that wait for a node. Restarts nothing, and skips a unit that
   * is not ours.
   */
  async ensureRegistration(call: Call, wanted: KubeletRegistration): Promise<void> {
    const { cluster, taints = "", labels = "" } = await this.read(call);
    if (cluster === "" || (taints === wanted.taints && labels === wanted.labels)) return;
    await this.operate(call, "k0s-taints", { ...wanted });
  }

  /** Creates a join token on a controller, for the member with this host name. It expires soon. */
  async mintToken(call: Call, role: JoinTokenRole, member: string): Promise<string> {
    const parameters = { role, member, expiry: TOKEN_EXPIRY };
    const lines = await this.host.ask(call, "k0s-token", parameters);
    const [, token = ""] = lines[0]?.split("\t") ?? [];
    if (parseJoinTokenRole(token) === role) return token.trim();
    throw new ProviderError(
      "operation",
      `${this.name}: k0s created no valid join token for a ${role}`,
    );
  }

  /**
   * Invalidates all tokens that `mintToken` created for this member. Any controller can do this.
   */
  async invalidateTokens(call: Call, member: string): Promise<void> {
    await this.operate(call, "k0s-token-invalidate", { member, seconds: String(API_SECONDS) });
  }

  /**
   * Joins with the token, or resumes if the guest has data. Waits until k0s runs. After a restore,
   * this also removes the objects of the old members, like `found`.
   */
  join(call: Call, { token, cluster }: { token: string; cluster: string }): Promise<K0sFacts> {
    const record = makeOwnershipRecord(call.urn, { cluster });
    const seconds = String(START_SECONDS);
    const parameters = { token, cluster, record, seconds, pod_seconds: String(POD_SECONDS) };
    return this.operate(call, "k0s-join", parameters, START_SECONDS + COMMAND_SECONDS);
  }

  /**
   * Replaces a used token with a dummy, because k0s may read the file again. Also makes the
   * provider's identity on a controller.
   */
  async retireToken(call: Call): Promise<void> {
    const { role } = await this.read(call);
    await this.operate(call, "k0s-join-end", { dummy: dummyJoinToken(role) });
  }

  /** Stops k0s and moves its state to left-ID/ in the data directory. */
  setAside(call: Call, reason: string): Promise<K0sFacts> {
    return this.operate(call, "k0s-set-aside", { reason, only: "" });
  }

  /**
   * Like `setAside`, but only for data that a backup contains. Containers of a worker keep running.
   */
  setControlPlaneAside(call: Call, reason: string, listed: ControllerToRestore): Promise<K0sFacts> {
    const parameters = { reason, only: "etcd pki manifests", ...listedParameters(listed) };
    return this.operate(call, "k0s-set-aside", parameters);
  }

  /**
   * Stops k0s. It does not start again until `found` or `join` is called, even after a reboot.
   * Containers keep running.
   */
  stopAndForbidStart(call: Call, reason: string, listed?: ControllerToRestore): Promise<K0sFacts> {
    const parameters = { reason, pod_seconds: "", ...(listed && listedParameters(listed)) };
    return this.operate(call, "k0s-stop", parameters);
  }

  /** Like `stopAndForbidStart`, when the whole cluster stops. Also ends the pods that use Ceph. */
  stopWithCluster(call: Call, reason: string): Promise<K0sFacts> {
    const parameters = { reason, pod_seconds: "", cluster_ends: "1" };
    return this.operate(call, "k0s-stop", parameters, END_SECONDS);
  }

  /**
   * Like `stopAndForbidStart`, for a member that leaves. Also ends its containers:
   * k0s-containers.sh.
   */
  endMembership(call: Call): Promise<K0sFacts> {
    const parameters = { reason: "it left the cluster", pod_seconds: String(POD_SECONDS) };
    return this.operate(call, "k0s-stop", parameters, END_SECONDS);
  }

  /** Stops k0s until the next boot, and ends the pods with network volumes. Others keep running. */
  async endStorageClients(call: Call, volumes: "files" | "all"): Promise<void> {
    await this.operate(call, "k0s-end-clients", { volumes }, END_SECONDS);
  }

  /** Ends the containers that remain after the kubelet has ended. */
  async endContainers(call: Call): Promise<void> {
    await this.operate(call, "k0s-end-containers", { pod_seconds: String(POD_SECONDS) });
  }

  /** Makes an encrypted backup of the cluster, in the guest's /etc share. */
  async backUp(call: Call, recipients: readonly string[]): Promise<void> {
    // Without the comment of an SSH key, which can have commas.
    const keys = recipients.map((key) => key.split(" ").slice(0, 2).join(" "));
    const parameters = { recipients: keys.join(",") };
    await this.operate(call, "k0s-backup", parameters, BACKUP_SECONDS);
  }

  /**
   * Restores an unencrypted archive of k0s on a controller without data. Does not start k0s.
   * `hostNames`: the host names of the site's members. `account`: the UID in the stack's
   * kubeconfig. The kubeconfigs of any other account are revoked when k0s starts.
   */
  async restore(
    call: Call,
    archive: Readable,
    hostNames: readonly string[],
    account: string,
  ): Promise<void> {
    const { machineId } = await this.host.read(call);
    const wait = { machine_id: machineId, operation: "restore", wait_seconds: "60" };
    const parameters = { ...wait, names: hostNames.join(" "), account };
    await this.host.transfer(call, "k0s-restore", parameters, { input: archive });
  }

  /** Ends a restore. Until then, the next `up` continues it as an interrupted restore. */
  async endRestore(call: Call): Promise<void> {
    await this.operate(call, "k0s-restore-end", { pod_seconds: String(POD_SECONDS) });
  }

  /**
   * Restarts k0s and its containers if k0s runs. `server`: the URL at which its kubelet reaches the
   * API.
   */
  async restart(call: Call, server: string): Promise<void> {
    await this.operate(call, "k0s-restart", { server, pod_seconds: String(POD_SECONDS) });
  }

  /** Removes a dead member from etcd. Runs on a surviving controller. */
  async etcdLeave(call: Call, peerAddress: string): Promise<void> {
    await this.operate(call, "k0s-leave", { address: peerAddress });
  }

  private begin(
    call: Call,
    { name: cluster, podNetwork, serviceNetwork, nodeLocalLoadBalancing }: NamedClusterSettings,
    founds: "yes" | "no",
    seconds: number,
  ): Promise<K0sFacts> {
    const settings = { podNetwork, serviceNetwork, nodeLocalLoadBalancing };
    const record = makeOwnershipRecord(call.urn, { cluster, settings });
    const own = { cluster, record, founds, seconds: String(seconds) };
    const { stack, project } = parseUrn(call.urn);
    const parameters = { ...own, stack, project };
    return this.operate(call, "k0s-found", parameters, seconds + COMMAND_SECONDS);
  }

  private async operate(
    call: Call,
    script: string,
    parameters: Parameters,
    seconds = COMMAND_SECONDS,
  ): Promise<K0sFacts> {
    const { machineId } = await this.host.read(call);
    return this.k0sOf(await this.host.operate(call, { script, machineId, parameters, seconds }));
  }

  private k0sOf({ k0s }: GuestFacts): K0sFacts {
    if (k0s !== undefined) return k0s;
    throw new ProviderError(
      "guest",
      `${this.name}: the guest has no unit k0s`,
      "Import the module k0s-node in the system of this VM, then run up again.",
    );
  }
}

function listedParameters({ hadData, hadQuorum, controllers }: ControllerToRestore): Parameters {
  return {
    had_data: hadData ? "yes" : "no",
    had_quorum: hadQuorum ? "yes" : "no",
    controllers: controllers.join(" "),
  };
}

/** Whether the identity should be renewed. */
export function certExpiresSoon({ expires }: { expires: Date }): boolean {
  return expires.getTime() - Date.now() < RENEW_DAYS * DAY_MS;
}

function parseIdentity(rows: readonly string[][]): StoredApiIdentity {
  const fields = new Map(rows.map(([key, value]) => [key, value]));
  const hasData = fields.get("data") === "yes";
  const pem = (key: string): string => Buffer.from(fields.get(key) ?? "", "base64").toString();
  const validity = certValidity(fields.get("certificate"));
  if (validity === undefined) return { hasData, identity: undefined };
  const identity = { ca: pem("ca"), cert: pem("certificate"), key: pem("key"), ...validity };
  return { hasData, identity };
}
