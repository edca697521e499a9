/** The context that lifecycle.ts passes to a resource, and its pool of hosts. */
import { localConfigSchema } from "../../../src/base/configSchema";
import { HostPool } from "../../../src/provider/lifecycle/pool";
import { silentLog } from "../../../src/base/log";
import type { EngineLog } from "../../../src/base/log";
import type { Context } from "../../../src/provider/lifecycle/resource";
import { ClusterLock } from "../../../src/provider/rollout/clusterLock";
import type { ScriptedHost } from "../../grpc/scriptedHost";

/** A pool whose hypervisor `h` is this host. `privateKey`: the key that the host accepts. */
export function poolOf({ port, hostKey }: ScriptedHost, privateKey: string): HostPool {
  const h = { address: "127.0.0.1", port, user: "root", hostKey };
  return new HostPool({ ...localConfigSchema.parse({ hosts: { h }, agent: false }), privateKey });
}

/** The lock of a cluster with one host. `answer` returns the line that its script prints. */
export function lockAnswering(answer: () => string): ClusterLock {
  const get = () => ({ ask: () => Promise.resolve([answer()]) });
  return new ClusterLock({ names: () => ["h"], get, forRenewal: get });
}

export function contextOf(urn: string, log: Partial<EngineLog> = {}, maintenance = false): Context {
  const h = {
    address: "192.0.2.1",
    port: 22,
    user: "root",
    hostKey: "ssh-ed25519 AAAA",
    maintenance,
  };
  const pool = new HostPool(localConfigSchema.parse({ hosts: { h }, agent: false }));
  const clusterLock = lockAnswering(() => "taken\tboot");
  return {
    urn,
    deadline: Date.now() + 60_000,
    workSeconds: 30,
    signal: new AbortController().signal,
    status: () => undefined,
    pool: Object.assign(pool, { clusterLock }),
    log: { ...silentLog, ...log },
  };
}
