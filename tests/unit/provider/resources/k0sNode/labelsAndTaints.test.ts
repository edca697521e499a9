/** Labels and taints that the site sets, that leave the site, and that others set. */
import type { NodePatch } from "../../../../../src/clients/kube/client";
import type { KubeNode } from "../../../../../src/clients/kube/objects";
import {
  MANAGED_NODE_ANNOTATION,
  managedLabelsAndTaints,
  labelsAndTaintsPatch,
  replacedLabels,
  type LabelsAndTaints,
} from "../../../../../src/provider/resources/k0sNode/labelsAndTaints";
import {
  refreshedNodeState,
  k0sNodeState,
} from "../../../../../src/provider/resources/k0sNode/state";
import { node, observedOf, wantedOf } from "../../clusterStandIns";

const NONE: LabelsAndTaints = { labels: {}, taints: [] };
const WANTED: LabelsAndTaints = {
  labels: { zone: "a", "example.org/disk": "nvme" },
  taints: ["dedicated=gpu:NoSchedule", "slow:NoExecute"],
};
const THEIRS = {
  labels: { "kubernetes.io/hostname": "kw1" },
  taints: [
    {
      key: "node.kubernetes.io/unreachable",
      value: "",
      effect: "NoExecute",
      timeAdded: "2026-11-26T00:00:00.000Z",
    },
  ],
};

/** What the API makes of a patch. */
function patched(from: KubeNode, patch: NodePatch | undefined): KubeNode {
  type Text = Readonly<Record<string, string | null>>;
  const merge = (old: Text, more: Text = {}): Record<string, string> =>
    Object.fromEntries(
      Object.entries({ ...old, ...more }).flatMap(([key, value]) =>
        value === null ? [] : [[key, value]],
      ),
    );
  return {
    ...from,
    labels: merge(from.labels, patch?.labels),
    annotations: merge(from.annotations, patch?.annotations),
    taints: [...(patch?.taints ?? from.taints)],
  };
}

const apply = (from: KubeNode, wanted: LabelsAndTaints, recorded?: LabelsAndTaints): KubeNode =>
  patched(from, labelsAndTaintsPatch(from, wanted, recorded));

test("nothing is to do on a node without marks of ours", () => {
  expect(labelsAndTaintsPatch(node("kw1", THEIRS), NONE)).toBeUndefined();
  expect(managedLabelsAndTaints(node("kw1", THEIRS), NONE)).toEqual(NONE);
});

test("labels of others that the site replaces are known", () => {
  const from = node("kw1", { labels: { zone: "room-a", people: "theirs" } });
  expect(replacedLabels(from, WANTED)).toEqual(["zone=room-a"]);
  expect(replacedLabels(from, WANTED, WANTED)).toEqual([]);
});

test("marks come, and what others set stays with its time", () => {
  const from = node("kw1", { ...THEIRS, resourceVersion: "7" });
  expect(labelsAndTaintsPatch(from, WANTED)?.resourceVersion).toBe("7");
  const after = apply(from, WANTED);
  expect(after.labels).toEqual({ ...THEIRS.labels, ...WANTED.labels });
  expect(after.taints).toEqual([
    ...THEIRS.taints,
    { key: "dedicated", value: "gpu", effect: "NoSchedule" },
    { key: "slow", value: "", effect: "NoExecute" },
  ]);
  expect(managedLabelsAndTaints(after, WANTED)).toEqual(WANTED);
  expect(labelsAndTaintsPatch(after, WANTED)).toBeUndefined();
});

test("marks that leave the site are removed, and no others", () => {
  const marked = apply(node("kw1", THEIRS), WANTED);
  // A person's label with a key that the site does not manage.
  const theirs = { ...marked, labels: { ...marked.labels, people: "x" } };
  const one: LabelsAndTaints = { labels: { zone: "b" }, taints: ["slow:NoExecute"] };
  expect(managedLabelsAndTaints(theirs, one, WANTED)).toEqual({
    labels: WANTED.labels,
    taints: ["slow:NoExecute", "dedicated=gpu:NoSchedule"],
  });
  const after = apply(theirs, one, WANTED);
  expect(after.labels).toEqual({ ...THEIRS.labels, zone: "b", people: "x" });
  expect(managedLabelsAndTaints(after, one, WANTED)).toEqual(one);
  const cleared = apply(after, NONE, one);
  expect(cleared).toEqual({ ...node("kw1", THEIRS), labels: { ...THEIRS.labels, people: "x" } });
});

test("a changed value is drift, and a label of the same key is taken over", () => {
  const marked = apply(node("kw1", { labels: { zone: "old" } }), WANTED);
  const changed = { ...marked, labels: { ...marked.labels, zone: "b" }, taints: [] };
  expect(managedLabelsAndTaints(changed, WANTED)).toEqual({
    labels: { ...WANTED.labels, zone: "b" },
    taints: [],
  });
  expect(apply(changed, WANTED)).toEqual(marked);
});

test("both spellings of a taint without a value are the same", () => {
  const spelled: LabelsAndTaints = { labels: {}, taints: ["slow=:NoExecute"] };
  const marked = apply(node("kw1"), spelled);
  expect(managedLabelsAndTaints(marked, spelled)).toEqual(spelled);
  expect(labelsAndTaintsPatch(marked, { ...spelled, taints: ["slow:NoExecute"] })).toBeUndefined();
});

test("the state lists marks that have left the site, until they are removed", () => {
  const observed = observedOf([apply(node("kw1", THEIRS), WANTED)], [], []);
  const marks = { labels: { ...WANTED.labels }, taints: [...WANTED.taints] };
  const recorded = k0sNodeState(wantedOf("kw1", marks), observed);
  expect(refreshedNodeState(wantedOf("kw1"), observed, undefined, recorded)).toMatchObject(marks);
});

test("a kubelet cannot change its annotations to remove what others have set", () => {
  const claimed = { labels: ["people"], taints: ["quarantine:NoExecute"] };
  const from = node("kw1", {
    annotations: { [MANAGED_NODE_ANNOTATION]: JSON.stringify(claimed) },
    labels: { people: "x" },
    taints: [{ key: "quarantine", value: "", effect: "NoExecute" }],
  });
  expect(managedLabelsAndTaints(from, WANTED, WANTED)).toEqual(NONE);
  const after = apply(from, WANTED, WANTED);
  expect(after.labels).toEqual({ ...from.labels, ...WANTED.labels });
  expect(after.taints).toContainEqual(from.taints[0]);
});
