/** The API and the etcd of the cluster that machines.ts models. */
import { z } from "zod";
import { isController, isWorker } from "../../src/contract/names";
import { ProviderError } from "../../src/base/errors";
import { quorumSize } from "../../src/clients/k0s/members";
import type { KubeApiRequest } from "../../src/clients/kube/connection";
import type { System } from "./machines";
import { Objects, refusal } from "./objects";

interface Guests {
  system(name: string): System | undefined;
  running(): Required<System>[];
}

type Request = Pick<KubeApiRequest, "path" | "body"> & { method: string };

const object = z.record(z.string(), z.unknown());

/** A merge patch. */
function merged(before: unknown, patch: unknown): unknown {
  const changes = object.safeParse(patch).data;
  if (changes === undefined) return patch;
  const after = new Map(Object.entries(object.safeParse(before).data ?? {}));
  for (const [key, value] of Object.entries(changes)) {
    if (value === null) after.delete(key);
    else after.set(key, merged(after.get(key), value));
  }
  return Object.fromEntries(after);
}

export class Api {
  /** By host name. A learner has no vote and no EtcdMember. */
  readonly etcd = new Map<string, { address: string; id: string; isLearner?: boolean }>();
  /** By host name. `patched`: what clients have written. */
  readonly nodes = new Map<string, { address: string; version: string; patched?: unknown }>();
  /** Nodes with the condition DiskPressure. */
  readonly pressed = new Set<string>();
  readonly objects = new Objects((except) => [...this.nodes.keys()].find((one) => one !== except));
  /** No API answers until an operation has waited for it. */
  isStarting = false;
  private count = 0;

  constructor(private readonly guests: Guests) {}

  clear(): void {
    this.etcd.clear();
    this.nodes.clear();
  }

  /** A controller joins. */
  admit(vm: string): void {
    const { k0s, hostName = "", address = "" } = this.guests.system(vm) ?? {};
    if (isController(k0s?.role)) this.etcd.set(hostName, { address, id: `id-${this.count++}` });
  }

  /** A kubelet registers its node when it starts. */
  register(vm: string): void {
    const { address } = this.guests.system(vm) ?? {};
    const system = this.guests.running().find((one) => one.address === address);
    if (system === undefined || !isWorker(system.k0s.role)) return;
    const { hostName, k0s } = system;
    const version = `v${k0s.version.replace(/\.\d+$/, "")}`;
    this.nodes.set(hostName, { ...this.nodes.get(hostName), address: system.address, version });
  }

  removePeer(address: string | undefined): void {
    for (const [name, one] of this.etcd) if (one.address === address) this.etcd.delete(name);
  }

  peers(): Record<string, string> {
    const all = [...this.etcd].map(([name, { address }]) => [name, `https://${address}:2380`]);
    return z.record(z.string(), z.string()).parse(Object.fromEntries(all));
  }

  answersAt(address: string | undefined): boolean {
    if (this.isStarting) return false;
    const voters = [...this.etcd.values()].filter(({ isLearner }) => isLearner !== true);
    const up = this.guests
      .running()
      .filter((one) => isController(one.k0s.role) && voters.some((v) => v.address === one.address));
    return up.length >= quorumSize(voters.length) && up.some((one) => one.address === address);
  }

  /** The body of the answer. */
  answer(address: string, { method, path, body }: Request): unknown {
    if (!this.answersAt(address)) throw new ProviderError("unreachable", "connection refused");
    if (path === "/readyz") return "ok";
    const [, kind, name = ""] = /\/(nodes|etcdmembers|leases)(?:\/([^/?]+))?/.exec(path) ?? [];
    if (kind === undefined || (kind === "leases" && name === "")) {
      return this.objects.answer(method, path, body);
    }
    if (kind === "leases") return { metadata: { name }, spec: { renewTime: `${this.count++}` } };
    if (method === "GET" && name === "") {
      const nodes = [...this.nodes.keys()].map((one) => this.node(one));
      return { items: kind === "nodes" ? nodes : this.members(), metadata: {} };
    }
    const node = this.nodes.get(name);
    if (method === "GET") return node === undefined ? refusal(404, "NotFound") : this.node(name);
    if (kind === "etcdmembers" && body?.includes('"leave":true')) this.etcd.delete(name);
    if (kind !== "nodes" || node === undefined) return { metadata: { name } };
    if (method === "DELETE") return this.nodes.delete(name);
    node.patched = merged(node.patched, JSON.parse(body ?? "{}"));
    return this.node(name);
  }

  private members(): object[] {
    return [...this.etcd]
      .filter(([, { isLearner }]) => isLearner !== true)
      .map(([name, { address: peerAddress, id: memberID }]) => ({
        metadata: { name },
        status: { memberID, peerAddress, conditions: [{ type: "Joined", status: "True" }] },
      }));
  }

  private node(name: string): unknown {
    const { address, version: kubeletVersion, patched } = this.nodes.get(name) ?? {};
    const isReady = this.guests
      .running()
      .some((one) => one.hostName === name && one.address === address && isWorker(one.k0s.role));
    const conditions = [
      { type: "Ready", status: isReady ? "True" : "Unknown" },
      { type: "DiskPressure", status: this.pressed.has(name) ? "True" : "False" },
    ];
    const status = { conditions, addresses: [{ address }], nodeInfo: { kubeletVersion } };
    const labels = { "kubernetes.io/hostname": name };
    return merged(patched, { metadata: { name, labels, resourceVersion: "1" }, status });
  }
}
