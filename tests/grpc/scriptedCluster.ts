/**
 * A cluster of three members on one hypervisor, which answer by fixed rules: the hypervisor, the
 * guests, and the API of both controllers. Tests change the fields to break something.
 */
import { X509Certificate } from "node:crypto";
import { makeKubeconfig } from "../../clients/k0s/kubeconfig";
import { script } from "../../clients/ssh/script";
import { makeRecord } from "../../base/ownership";
import { Secret } from "../../base/wire";
import type { ValueMap } from "../../base/wire";
import { identity, startApiServer } from "../unit/clients/kube/apiServer";
import type { ApiServer, Request } from "../unit/clients/kube/apiServer";
import { storePath } from "./inputs";
import { urn } from "./providerProcess";
import { MACHINE_ID, answerWell, startScriptedHost } from "./scriptedHost";
import type { Exec, ScriptedHost } from "./scriptedHost";
import { guestFacts, vmsFacts } from "./vmFacts";

export const ADDRESSES = { kc1: "198.18.0.21", kc2: "198.18.0.22", kw1: "198.18.0.31" };
export type Name = keyof typeof ADDRESSES;
export const NAMES = ["kc1", "kc2", "kw1"] as const;
export const CONTROLLERS = ["kc1", "kc2"] as const;

const runs = { closure: storePath("system"), k0sUnit: "u", k0sVersion: "1.36.3+k0s.2" };
const placeOf = (name: Name) => ({
  host: "hv1",
  address: ADDRESSES[name],
  role: name === "kw1" ? "worker" : "controller",
});
export const memberOf = (name: Name) => ({ ...placeOf(name), ...runs });

export const inputsOf = (name: Name, more: ValueMap = {}): ValueMap => ({
  ...memberOf(name),
  machineId: MACHINE_ID,
  name,
  hostName: name,
  cluster: "production",
  labels: {},
  taints: [],
  ...more,
});
export const stateOf = (name: Name, more: ValueMap = {}): ValueMap => ({
  ...inputsOf(name, more),
  status: "ready",
  memberId: name === "kw1" ? "" : `id-${name}`,
  pending: "",
  running: true,
  runner: "",
  stale: false,
});

/** All members have this version. */
export const clusterAt = (k0sVersion: string, closure = runs.closure): ValueMap => ({
  name: "production",
  endpoint: ADDRESSES.kc1,
  sans: [],
  podNetwork: "10.244.0.0/16",
  serviceNetwork: "10.96.0.0/12",
  nodeLocalLoadBalancing: true,
  maxUnavailable: 1,
  members: Object.fromEntries(
    NAMES.map((name) => [name, { ...memberOf(name), closure, k0sVersion }]),
  ),
});
export const cluster = clusterAt(runs.k0sVersion);
export const fingerprint = new X509Certificate(identity.ca).fingerprint256;
export const recorded: ValueMap = {
  ...cluster,
  caFingerprint: fingerprint,
  founder: "kc1",
  kubeconfig: new Secret(makeKubeconfig("production", "https://198.18.0.21:6443", identity)),
  kubeconfigStatus: "valid",
  unavailable: {},
  outdated: {},
  ownership: "owned",
};
/** The cluster in the provider's configuration. */
export const configured = {
  name: "production",
  members: Object.fromEntries(NAMES.map((name) => [name, placeOf(name)])),
  maxUnavailable: 1,
  drain: {},
};

export const base64 = (text: string): string => Buffer.from(text).toString("base64");

/** How the running cluster is configured. */
const STATUS = {
  ClusterConfig: {
    spec: {
      network: {
        provider: "custom",
        podCIDR: "10.32.0.0/16",
        serviceCIDR: cluster["serviceNetwork"],
        kubeProxy: { disabled: true },
        nodeLocalLoadBalancing: { enabled: true },
      },
    },
  },
};

const METRICS =
  'apiserver_requested_deprecated_apis{group="policy",removed_release="1.37",' +
  'resource="evictions",subresource="",version="v1beta1"} 1\n';

export class ScriptedCluster {
  hasIdentity = true;
  /** Whether the node kw1 is Ready. */
  ready = "True";
  isApiUp = true;
  /** What a restore on kc1 has left to do: to start k0s, or to restart the kubelets. */
  unrestored: "k0s" | "kubelets" | undefined;
  /** Of the controllers, and of the node kw1. */
  versions = { k0s: "v1.36.3+k0s.2", kubelet: "v1.36.3+k0s" };
  /** What a controller answers to the question about the owner of the cluster. */
  owner = "done";
  /** What happened, in order. */
  readonly events: string[] = [];
  private isCordoned = false;
  /** The text `restart` that the hypervisor has recorded. */
  private restarted = "";

  private constructor(
    readonly host: ScriptedHost,
    readonly guests: Readonly<Record<Name, ScriptedHost>>,
    readonly servers: readonly ApiServer[],
  ) {
    for (const name of NAMES) {
      host.tunnels.set(`${ADDRESSES[name]}:22`, guests[name].port);
      guests[name].onExec = (exec) => this.serveGuest(name, exec);
    }
    for (const server of servers) {
      server.answer = (request) => this.answer(request);
      host.tunnels.set(`${server.address}:6443`, server.port);
    }
    host.facts = this.hostFacts("ready");
    host.onExec = (exec) => this.serveHypervisor(exec);
  }

  static async start(accepted: string): Promise<ScriptedCluster> {
    const [host, kc1, kc2, kw1] = await Promise.all([
      startScriptedHost(accepted),
      startScriptedHost(accepted),
      startScriptedHost(accepted),
      startScriptedHost(accepted),
    ]);
    const servers = CONTROLLERS.map((name) => startApiServer(name, ADDRESSES[name]));
    return new ScriptedCluster(host, { kc1, kc2, kw1 }, await Promise.all(servers));
  }

  async stop(): Promise<void> {
    for (const server of this.servers) await server.stop();
    for (const guest of Object.values(this.guests)) await guest.stop();
    await this.host.stop();
  }

  /** The VMs have joined. An operation restarts one, and the next one confirms the restart. */
  private serveHypervisor(exec: Exec): void {
    if (exec.operation !== undefined) {
      const isConfirmed = this.restarted !== "";
      this.events.push(isConfirmed ? "confirm" : "restart");
      this.restarted = "2";
      this.host.facts = this.hostFacts(isConfirmed ? "ready" : "switching");
    }
    answerWell(this.host)(exec);
  }

  private hostFacts(phase: "ready" | "switching"): string[] {
    const { restarted: restart, guests } = this;
    return vmsFacts(
      NAMES.map((name) => {
        return { name, phase, hostKey: guests[name].hostKey, restart, member: "production" };
      }),
    );
  }

  private serveGuest(name: Name, exec: Exec): void {
    const guest = this.guests[name];
    const parameter = (key: string): string | undefined =>
      new RegExp(`^${key}=(.*)$`, "m").exec(exec.stdin)?.[1];
    const asks = (question: string): boolean => exec.stdin.includes(script(question));
    if (exec.operation !== undefined && this.unrestored !== undefined) {
      const isEnd = parameter("doing") === "k0s-restore-end";
      this.unrestored = isEnd ? undefined : "kubelets";
      if (isEnd) this.events.push("the restore ends");
      if (parameter("doing") === "k0s-restart") {
        this.events.push(`restart ${name} with ${parameter("server") ?? ""}`);
      }
    }
    guest.facts = guestFacts({ name, k0s: this.k0sFacts(name) });
    if (asks("k0s-owner-check")) {
      exec.answer([`${exec.nonce} ${this.owner}`], this.owner === "done" ? 0 : 1);
      return;
    }
    if (asks("k0s-status")) {
      exec.answer([`status\t${base64(JSON.stringify(STATUS))}`, `${exec.nonce} done`], 0);
      return;
    }
    if (!asks("k0s-identity-read")) {
      answerWell(guest)(exec);
      return;
    }
    const { ca, cert, key } = identity;
    const shown = this.hasIdentity ? { ca, certificate: cert, key } : {};
    const lines = Object.entries(shown).map(([field, text]) => `${field}\t${base64(text)}`);
    exec.answer(["data\tyes", ...lines, `${exec.nonce} done`], 0);
  }

  private k0sFacts(name: Name): Record<string, string> {
    const isController = name !== "kw1";
    const etcd = Object.fromEntries(
      CONTROLLERS.map((one) => [one, `https://${ADDRESSES[one]}:2380`]),
    );
    const left = name === "kc1" ? this.unrestored : undefined;
    return {
      role: placeOf(name).role,
      cluster: "production",
      unit: "active",
      data: "yes",
      token: "dummy",
      record: makeRecord(urn("K0sNode"), { cluster: "production" }),
      ca: base64(identity.ca),
      version: this.versions.k0s,
      ...(isController && {
        api: this.isApiUp ? "yes" : "no",
        members: JSON.stringify({ members: etcd }),
      }),
      ...(left !== undefined && { restored: "yes" }),
      ...(left === "k0s" && { stopped: "a backup is restored on kc1", api: "no" }),
      ...(isController && this.hasIdentity && { identity: base64(identity.cert) }),
    };
  }

  private node() {
    return {
      metadata: { name: "kw1", resourceVersion: "1" },
      spec: { unschedulable: this.isCordoned },
      status: {
        conditions: [{ type: "Ready", status: this.ready }],
        addresses: [{ address: ADDRESSES.kw1 }],
        nodeInfo: { kubeletVersion: this.versions.kubelet },
      },
    };
  }

  private answer({ path, method, body }: Request): [number, object | string] {
    if (path === "/readyz") return [200, "ok"];
    if (path === "/metrics") return [200, METRICS];
    if (method === "PATCH") {
      const cordon = /"unschedulable":(true|false)/.exec(body)?.[1];
      if (cordon !== undefined) {
        this.isCordoned = cordon === "true";
        this.events.push(this.isCordoned ? "cordon" : "uncordon");
      }
      return [200, this.node()];
    }
    if (path.includes("/leases/")) {
      const renewTime = new Date(Date.now()).toISOString().replace("Z", "000Z");
      return [200, { metadata: { name: "kw1" }, spec: { renewTime } }];
    }
    if (path.includes("/pods")) return [200, { items: [], metadata: {} }];
    const etcd = CONTROLLERS.map((name) => ({
      metadata: { name },
      status: {
        memberID: `id-${name}`,
        peerAddress: ADDRESSES[name],
        conditions: [{ type: "Joined", status: "True" }],
      },
    }));
    return [200, { items: path.includes("etcdmembers") ? etcd : [this.node()], metadata: {} }];
  }
}
