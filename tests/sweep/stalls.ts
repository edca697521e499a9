/**
 * The stale answers of the sweep. A stalled program fails no read: the API goes on serving the
 * status that it wrote last, and its lease stays as it is.
 */
import type { Objects } from "../k0s/objects";

export interface Stall {
  /** As a finding names it. */
  title: string;
  lease: { namespace: string; name: string };
  /** The kinds whose status stays as it was. */
  staleKinds: string[];
}

const COUNTED = ["deployments", "replicasets", "poddisruptionbudgets"];

const ofLeader = (name: string, staleKinds: string[]): Stall => ({
  title: `${name} on kc1`,
  lease: { namespace: "kube-system", name },
  staleKinds,
});

/** For a site with the controller kc1, and its apps on kw1. */
export const STALLS: Stall[] = [
  ofLeader("kube-controller-manager", COUNTED),
  ofLeader("kube-scheduler", []),
  {
    title: "kubelet on kw1",
    lease: { namespace: "kube-node-lease", name: "kw1" },
    staleKinds: ["pods", ...COUNTED],
  },
];

/** Stalls the program, and then lets `damage` happen. */
export function stallBefore(objects: Objects, stall: Stall, damage: () => void): void {
  const addLease = (metadata: object, renewTime: string) =>
    objects.add("leases", { metadata, spec: { holderIdentity: "kc1_1", renewTime } });
  addLease({ namespace: "kube-system", name: "apiserver-1" }, "2027-01-01T12:05:00Z");
  addLease(stall.lease, "2027-01-01T12:00:00Z");
  const stale = stall.staleKinds.flatMap((kind) => objects.all(kind));
  const statuses = stale.map(({ status }) => structuredClone(status));
  damage();
  stale.forEach((object, index) => (object.status = statuses[index]));
}
