/**
 * Warns of values that describe other machines or another network than those of the site.
 *
 * Parts with `enabled: false`, the defaults of charts, and cards or routes of the user's own
 * modules are not known.
 */
import { CEPH_SPEC, cephDiskFaults, mapDisksByNode } from "../releases/cephDisks";
import { formatFault } from "../releases/fault";
import type { Locate, FaultFormatter, ValueFault } from "../releases/fault";
import { lookUpChartName } from "../releases/fluxInstance";
import { foreignFaults } from "../releases/foreignValues";
import { isHelmRelease, helmReleaseNames } from "../releases/release";
import { helmFaultFormatter } from "../releases/valueSource";
import { helmValues } from "../releases/values";
import { dig, listAt, mapAt } from "../tree/json";
import { isSecretAt, objectLabel } from "../tree/objects";
import type { TreeObject } from "../tree/objects";
import { plainObjects } from "../tree/settle";
import type { FluxTree } from "../tree/walk";
import { collectSiteFitFacts } from "./facts";
import type { SiteTopology, Placed } from "./facts";
import { serviceFaults } from "./services/faults";
import { readLoadBalancerSetup, mayAffectServiceIps } from "./services/inventory";
import { siteFitFaults } from "./table";

/**
 * Checks the seeds and all unencrypted objects of the tree against the site. `seeds` have had the
 * checks of their charts. `ofRange` formats a fault of `cluster.loadBalancer`.
 */
export async function siteFitWarnings(
  site: SiteTopology,
  seeds: readonly Placed[],
  ofRange: FaultFormatter,
  tree?: { objects: readonly TreeObject[]; locate: Locate; tree: Pick<FluxTree, "unread"> },
): Promise<string[]> {
  const seeded = seeds.flatMap(({ sources = [] }) => sources);
  const objects = tree?.objects.filter((one) => !seeded.includes(one)) ?? [];
  const all = [...seeds, ...(tree ? await readFitSubjects(objects, tree.locate) : [])];
  const facts = collectSiteFitFacts(site, all);
  if (facts === undefined) return [];
  const disks = mapDisksByNode(site.vms, site.hypervisors);
  const faultsOf = (subject: Placed): ValueFault[] => {
    const { type, content } = subject;
    const ofChart = [
      ...foreignFaults(type, content, facts.cluster),
      ...(facts.isImported ? [] : cephDiskFaults(content, disks)),
    ];
    const isNew = ({ path }: ValueFault) => ofChart.every((one) => one.path.join() !== path.join());
    const ofTable = siteFitFaults(subject, facts).filter(isNew);
    return [...(seeds.includes(subject) ? [] : ofChart), ...ofTable];
  };
  const known = new Map(all.map((subject) => [subject, faultsOf(subject)]));
  const hasUnread =
    tree?.tree.unread.some(({ isIdle }) => isIdle !== true) === true ||
    objects.some(({ kind, isEncrypted }) => isEncrypted === true && mayAffectServiceIps(kind));
  // Without a tree, Pulumi applies the pool and the policy.
  const ofServices = tree ? serviceFaults(readLoadBalancerSetup(all, facts, hasUnread), known) : [];
  const warnings = [
    ...[...known].flatMap(([{ said }, faults]) => faults.map(said)),
    ...ofServices.map(({ subject, ...fault }) => (subject?.said ?? ofRange)(fault)),
  ];
  return [...new Set(warnings)];
}

/** Their entries mean something only where they are used. */
const DATA = ["ConfigMap", "Secret"];

/** The unencrypted objects, with each HelmRelease as its values. */
export async function readFitSubjects(
  objects: readonly TreeObject[],
  locate: Locate,
): Promise<Placed[]> {
  const all = await plainObjects(objects);
  const plain = all.map(({ one }) => one);
  const checked = all.filter(
    ({ one, object }) =>
      !DATA.includes(one.kind) && dig(object, "spec", "kubeConfig") === undefined,
  );
  return Promise.all(
    checked.map(async ({ one, object }): Promise<Placed> => {
      if (isHelmRelease(one)) {
        const found = await helmValues(object, one.namespace, plain);
        const said = helmFaultFormatter(locate, one, await one.read(), found);
        return {
          type: await lookUpChartName(one, object, plain),
          content: found.values,
          said,
          sources: [one, ...found.layers.map((layer) => layer.object)],
          release: {
            name: objectLabel(one),
            namespace: helmReleaseNames(one, object).namespace,
            isSeed: false,
            isIncomplete: found.layers.length < listAt(object, "spec", "valuesFrom").length,
          },
        };
      }
      const said: FaultFormatter = (fault) => formatFault(locate, { ...fault, object: one });
      if (one.kind !== "CephCluster")
        return { type: one.kind, content: object, said, sources: [one] };
      const isSecret = isSecretAt(await one.read(), "spec", "storage");
      return {
        type: "rook-ceph-cluster",
        content: { [CEPH_SPEC]: mapAt(object, "spec") },
        said: ({ path, what, unquoted = what, remedy }) =>
          said({ path: ["spec", ...path.slice(1)], what: isSecret ? unquoted : what, remedy }),
      };
    }),
  );
}
