/** Warns of values that describe other machines or another network than those of the site. */
import { SPEC, diskFaults, disksOf } from "../releases/cephDisks";
import { formatFault } from "../releases/fault";
import type { Locate, Say, ValueFault } from "../releases/fault";
import { chartNameOf } from "../releases/fluxInstance";
import { foreignFaults } from "../releases/foreignValues";
import { isHelmRelease, namesOf } from "../releases/release";
import { inValues } from "../releases/valueSource";
import { valuesOf } from "../releases/values";
import { at, listAt, mapAt } from "../tree/json";
import { isSecretAt, shown } from "../tree/objects";
import type { TreeObject } from "../tree/objects";
import { plainObjects } from "../tree/settle";
import type { Tree } from "../tree/walk";
import { factsOf } from "./facts";
import type { Machines, Placed } from "./facts";
import { serviceFaults } from "./services/faults";
import { inventoryOf, mayServe } from "./services/inventory";
import { tableFaults } from "./table";

/**
 * Checks the seeds and all unencrypted objects of the tree against the site. `seeds` have had the
 * checks of their charts. `ofRange` formats a fault of `cluster.loadBalancer`.
 */
export async function fitWarnings(
  site: Machines,
  seeds: readonly Placed[],
  ofRange: Say,
  tree?: { objects: readonly TreeObject[]; locate: Locate; tree: Pick<Tree, "unread"> },
): Promise<string[]> {
  const seeded = seeds.flatMap(({ sources = [] }) => sources);
  const objects = tree?.objects.filter((one) => !seeded.includes(one)) ?? [];
  const all = [...seeds, ...(tree ? await subjectsOf(objects, tree.locate) : [])];
  const facts = factsOf(site, all);
  if (facts === undefined) return [];
  const disks = disksOf(site.vms, site.hypervisors);
  const faultsOf = (subject: Placed): ValueFault[] => {
    const { type, content } = subject;
    const ofChart = [
      ...foreignFaults(type, content, facts.cluster),
      ...(facts.isImported ? [] : diskFaults(content, disks)),
    ];
    const isNew = ({ path }: ValueFault) => ofChart.every((one) => one.path.join() !== path.join());
    const ofTable = tableFaults(subject, facts).filter(isNew);
    return [...(seeds.includes(subject) ? [] : ofChart), ...ofTable];
  };
  const known = new Map(all.map((subject) => [subject, faultsOf(subject)]));
  const hasUnread =
    tree?.tree.unread.some(({ isIdle }) => isIdle !== true) === true ||
    objects.some(({ kind, isEncrypted }) => isEncrypted === true && mayServe(kind));
  // Without a tree, Pulumi applies the pool and the policy.
  const ofServices = tree ? serviceFaults(inventoryOf(all, facts, hasUnread), known) : [];
  const warnings = [
    ...[...known].flatMap(([{ said }, faults]) => faults.map(said)),
    ...ofServices.map(({ subject, ...fault }) => (subject?.said ?? ofRange)(fault)),
  ];
  return [...new Set(warnings)];
}

/** Their entries mean something only where they are used. */
const DATA = ["ConfigMap", "Secret"];

async function subjectsOf(objects: readonly TreeObject[], locate: Locate): Promise<Placed[]> {
  const all = await plainObjects(objects);
  const plain = all.map(({ one }) => one);
  const checked = all.filter(
    ({ one, object }) => !DATA.includes(one.kind) && at(object, "spec", "kubeConfig") === undefined,
  );
  return Promise.all(
    checked.map(async ({ one, object }): Promise<Placed> => {
      if (isHelmRelease(one)) {
        const found = await valuesOf(object, one.namespace, plain);
        const said = inValues(locate, one, await one.read(), found);
        return {
          type: await chartNameOf(one, object, plain),
          content: found.values,
          said,
          sources: [one, ...found.layers.map((layer) => layer.object)],
          release: {
            name: shown(one),
            namespace: namesOf(one, object).namespace,
            isSeed: false,
            isIncomplete: found.layers.length < listAt(object, "spec", "valuesFrom").length,
          },
        };
      }
      const said: Say = (fault) => formatFault(locate, { ...fault, object: one });
      if (one.kind !== "CephCluster")
        return { type: one.kind, content: object, said, sources: [one] };
      const isSecret = isSecretAt(await one.read(), "spec", "storage");
      return {
        type: "rook-ceph-cluster",
        content: { [SPEC]: mapAt(object, "spec") },
        said: ({ path, what, unquoted = what, remedy }) =>
          said({ path: ["spec", ...path.slice(1)], what: isSecret ? unquoted : what, remedy }),
      };
    }),
  );
}
