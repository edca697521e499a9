/**
 * The model of tests/k0s behind real servers of SSH and HTTPS: a running cluster of three members
 * on one hypervisor. Tests change `machines` to break something.
 */
import { X509Certificate } from "node:crypto";
import { z } from "zod";
import { ADMIN_ACCOUNT, ADMIN_GRANT } from "../../src/clients/k0s/adminAccount";
import { makeKubeconfig } from "../../src/clients/k0s/kubeconfig";
import { makeOwnershipRecord, ownershipRecordPrefix } from "../../src/base/ownership";
import { SecretValue } from "../../src/base/wire";
import type { WireMap } from "../../src/base/wire";
import type { K0sRole } from "../../src/contract/names";
import { identity, startApiServer } from "../unit/clients/kube/apiServer";
import type { Answer, ApiServer, Request } from "../unit/clients/kube/apiServer";
import { Machines, parametersIn } from "../k0s/machines";
import type { System } from "../k0s/machines";
import { accountToken, statusOf } from "../k0s/objects";
import { storePath } from "./inputs";
import { urn } from "./providerProcess";
import { MACHINE_ID, hasScript, startScriptedHost } from "./scriptedHost";
import type { Exec, ScriptedHost } from "./scriptedHost";

export const ADDRESSES = { kc1: "198.18.0.21", kc2: "198.18.0.22", kw1: "198.18.0.31" };
export type Name = keyof typeof ADDRESSES;
export const NAMES = ["kc1", "kc2", "kw1"] as const;
export const CONTROLLERS = ["kc1", "kc2"] as const;

const runs = { closure: storePath("system"), k0sUnit: "u", k0sVersion: "1.36.3+k0s.2" };
const roleOf = (name: Name): K0sRole => (name === "kw1" ? "worker" : "controller");
const placeOf = (name: Name) => ({
  host: "hv1",
  address: ADDRESSES[name],
  role: roleOf(name),
});
export const memberOf = (name: Name) => ({ ...placeOf(name), ...runs });

export const inputsOf = (name: Name, more: WireMap = {}): WireMap => ({
  ...memberOf(name),
  machineId: MACHINE_ID,
  name,
  hostName: name,
  cluster: "production",
  labels: {},
  taints: [],
  ...more,
});
export const stateOf = (name: Name, more: WireMap = {}): WireMap => ({
  ...inputsOf(name, more),
  status: "ready",
  memberId: name === "kw1" ? "" : `id-${NAMES.indexOf(name)}`,
  pending: "",
  running: true,
  runner: "",
  stale: false,
});

/** All members have this version. */
export const clusterAt = (k0sVersion: string, closure = runs.closure): WireMap => ({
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
const login = { ca: identity.ca, token: accountToken("admin") };
export const recorded: WireMap = {
  ...cluster,
  caFingerprint: fingerprint,
  founder: "kc1",
  kubeconfig: new SecretValue(makeKubeconfig("production", "https://198.18.0.21:6443", login)),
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

const METRICS =
  'apiserver_requested_deprecated_apis{group="policy",removed_release="1.37",' +
  'resource="evictions",subresource="",version="v1beta1"} 1\n';

const QUESTIONS = ["k0s-owner-check", "k0s-status", "k0s-identity-read"];

export class ScriptedCluster {
  readonly machines = new Machines((runner, name) => this.systemOf(runner, name));
  /** Of the guests. A node keeps the version with which it has registered. */
  k0sVersion = runs.k0sVersion;
  /** What a controller answers to the question about the owner of the cluster. */
  owner = "done";
  /** Restarts, cordons and the end of a restore, in order. */
  readonly events: string[] = [];

  private constructor(
    readonly host: ScriptedHost,
    readonly guests: Readonly<Record<Name, ScriptedHost>>,
    readonly servers: readonly ApiServer[],
  ) {
    for (const name of NAMES) {
      host.tunnels.set(`${ADDRESSES[name]}:22`, guests[name].port);
      guests[name].onExec = (exec) => this.serve(name, exec);
      this.addMember(name);
    }
    const { objects } = this.machines.api;
    const metadata = { name: ADMIN_ACCOUNT, namespace: "kube-system", uid: "admin" };
    objects.add("serviceaccounts", { metadata });
    objects.add("clusterrolebindings", { metadata: { name: ADMIN_ACCOUNT }, ...ADMIN_GRANT });
    for (const server of servers) {
      server.answer = (request) => this.answer(server.address, request);
      host.tunnels.set(`${server.address}:6443`, server.port);
    }
    host.onExec = (exec) => this.serve("hv1", exec);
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

  private addMember(name: Name): void {
    const { machines } = this;
    const [runner, { hostKey }] = [storePath("runner"), this.guests[name]];
    const record = ownershipRecordPrefix(urn("MicroVm"), {
      running: true,
      restart: "",
      member: "production",
    });
    const vm = { host: "hv1", runner, booted: runner, autostart: true, record, hostKey };
    machines.vms.set(name, vm);
    const joined = { record: makeOwnershipRecord(urn("K0sNode"), { cluster: "production" }) };
    for (const step of ["k0s-join", "k0s-join-end"]) machines.answer(name, step, joined, false);
  }

  private systemOf(runner: string, vm: string): System {
    const name = z.enum(NAMES).parse(vm);
    const networks = { podCIDR: "10.32.0.0/16", serviceCIDR: "10.96.0.0/12" };
    return {
      toplevel: runner === storePath("runner") ? runs.closure : storePath("next"),
      hardware: "",
      address: ADDRESSES[name],
      hostName: name,
      k0s: { role: roleOf(name), version: this.k0sVersion, names: [], ...networks },
    };
  }

  private serve(name: string, exec: Exec): void {
    const parameters = parametersIn(exec.stdin);
    const question = QUESTIONS.find((one) => hasScript(exec, one));
    const { doing = question ?? "probe", update = "", server = "" } = parameters;
    const event = {
      "microvm-apply": update,
      "microvm-settle": "confirm",
      "k0s-restart": `restart ${name} with ${server}`,
      "k0s-restore-end": "the restore ends",
    }[doing];
    if (event !== undefined) this.events.push(event);
    const lines = this.machines.answer(name, doing, parameters, doing === question);
    const result = doing === "k0s-owner-check" ? this.owner : "done";
    exec.answer([...lines, `${exec.nonce} ${result}`], result === "done" ? 0 : 1);
  }

  private answer(address: string, request: Request): Answer {
    const { api } = this.machines;
    if (!api.answersAt(address)) return [503, "etcd has no quorum"];
    if (request.path === "/metrics") return [200, METRICS];
    if (request.path === "/readyz") return [200, "ok"];
    const cordon = /"unschedulable":(true|false)/.exec(request.body)?.[1];
    if (cordon !== undefined) this.events.push(cordon === "true" ? "cordon" : "uncordon");
    const answer = api.answer(address, request);
    return [statusOf(answer), JSON.stringify(answer)];
  }
}
