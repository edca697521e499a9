/** An outage stays in a plan, whatever else that plan does. MODEL_SEED selects other plans. */
import fc from "fast-check";
import type { ObservedMember, Runs, WantedMember } from "../../../../src/clients/k0s/members";
import { parseKubeObject } from "../../../../src/clients/kube/objectClient";
import { listPersistentVolumes } from "../../../../src/clients/kube/volumes";
import type { PersistentVolume } from "../../../../src/clients/kube/volumes";
import { planRollout } from "../../../../src/provider/rollout/plan";
import { rolloutDowntimes } from "../../../../src/provider/rollout/planOutages";
import { predictStoppedApps } from "../../../../src/provider/rollout/stoppedApps";
import { READY, VOLUMES, clusterWith, onNodes, pod, volume } from "../../clients/apps/objects";

const HOST_NAME = "kubernetes.io/hostname";
const RUNS: Runs = { closure: "a", k0s: "a", version: "1.36.3+k0s.2", hardware: "a" };

/** The apps are tied to kw2. The other changes concern the rest, and the new workers. */
const WORKERS = ["kw1", "kw2", "kw3"];
const NEW_WORKERS = ["kw0", "kw4"];

const onlyKw2 = { matchExpressions: [{ key: HOST_NAME, operator: "In", values: ["kw2"] }] };
const TIES = {
  volume: { volumes: [{ name: "data", persistentVolumeClaim: { claimName: "local" } }] },
  label: { nodeSelector: { disk: "ssd" } },
  name: { nodeSelector: { [HOST_NAME]: "kw2" } },
  affinity: {
    affinity: {
      nodeAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [onlyKw2] },
      },
    },
  },
};
const pods = Object.entries(TIES).map(([app, tie]) =>
  parseKubeObject(pod(app, READY, { nodeName: "kw2", ...tie })),
);
const nodes = new Map(
  WORKERS.map((name) => {
    const labels = { [HOST_NAME]: name, ...(name === "kw2" && { disk: "ssd" }) };
    return [name, { name, labels, annotations: {}, taints: [], isUnschedulable: false }];
  }),
);

let volumes: PersistentVolume[];
beforeAll(async () => {
  const { objects } = clusterWith({ [VOLUMES]: [volume("local", onNodes("kw2"))] });
  volumes = await listPersistentVolumes(objects);
});

const CHANGES = {
  none: {},
  system: { closure: "b" },
  memory: { hardware: "b" },
  k0s: { k0s: "b" },
  restart: { closure: "b", updatePolicy: "restart" },
  stop: { running: false },
} satisfies Record<string, Partial<Runs>>;
type Change = keyof typeof CHANGES | "leave";

interface Edit {
  changes: Record<string, Change>;
  joining: string[];
  maxUnavailable: number;
}

const member = (name: string, runs = RUNS): WantedMember => ({
  name,
  role: name.startsWith("kc") ? "controller" : "worker",
  host: "hv1",
  runs,
});

function stoppedApps({ changes, joining, maxUnavailable }: Edit): string[] {
  const observed = ["kc1", ...WORKERS].map((name): ObservedMember => ({
    ...member(name),
    isHealthy: true,
    hasLostData: false,
    ...(name === "kc1" && { etcd: "voter" }),
  }));
  const staying = observed.flatMap(({ name }) => {
    const change = changes[name] ?? "none";
    return change === "leave" ? [] : [member(name, { ...RUNS, ...CHANGES[change] })];
  });
  const wanted = [...staying, ...joining.map((name) => member(name))];
  const plan = planRollout({ members: wanted, maxUnavailable }, observed);
  expect([plan.refusals, plan.blocked]).toEqual([[], undefined]);
  const members = Object.fromEntries(
    wanted.map(({ name, role, host }) => [name, { role, host, address: "192.0.2.9" }]),
  );
  const apps = predictStoppedApps({ members }, { pods, volumes, nodes }, rolloutDowntimes(plan));
  return apps.map(({ name }) => name);
}

const ofOtherWorker = fc.constantFrom<Change>("leave", "stop", "none", "system", "memory", "k0s");

test("no unrelated change hides an app that stops", () => {
  const others = fc.record({
    changes: fc.record({
      kc1: fc.constantFrom<Change>("none", "system", "memory", "k0s"),
      kw1: ofOtherWorker,
      kw3: ofOtherWorker,
    }),
    joining: fc.subarray(NEW_WORKERS),
    maxUnavailable: fc.integer({ min: 1, max: 3 }),
  });
  const cause = fc.constantFrom<Change>("memory", "k0s", "restart", "stop", "leave");
  const all = Object.keys(TIES).map((app) => `shop/${app}`);
  fc.assert(
    fc.property(cause, others, (kw2, edit) => {
      const alone = stoppedApps({ changes: { kw2 }, joining: [], maxUnavailable: 1 });
      expect(alone).toEqual(all.toSorted());
      expect(stoppedApps({ ...edit, changes: { ...edit.changes, kw2 } })).toEqual(alone);
    }),
    { seed: Number(process.env["MODEL_SEED"] ?? 20270109), numRuns: 200 },
  );
});
