/**
 * Warns of values that describe other machines or another network than those of the site. An
 * example is a disk for Ceph that no VM has.
 *
 * A subject of these checks is an object of the tree, or the values of a Helm release. The checks
 * do not know parts with `enabled: false`, the defaults of charts, or the network interfaces and
 * routes of the user's own modules.
 */
import { helmReleaseNames } from "../../clients/helm/helmReleases";
import { CEPH_SPEC, cephDiskFaults, mapDisksByNode } from "../releases/cephDisks";
import { formatFault } from "../releases/fault";
import type { Locate, FaultFormatter, ValueFault } from "../releases/fault";
import { lookUpChartName } from "../releases/fluxInstance";
import { foreignFaults } from "../releases/foreignValues";
import { isHelmRelease } from "../releases/release";
import { helmFaultFormatter } from "../releases/valueSource";
import { helmValues } from "../releases/values";
import { dig, listAt, mapAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { isSecretAt, objectLabel } from "../tree/objects";
import type { TreeObject } from "../tree/objects";
import { plainObjects } from "../tree/settle";
import type { FluxTree } from "../tree/walk";
import { collectSiteFitFacts } from "./facts";
import type { FitFacts, SiteTopology, Placed } from "./facts";
import { serviceFaults } from "./services/faults";
import { readLoadBalancerSetup, mayAffectServiceIps } from "./services/inventory";
import { siteFitFaults } from "./table";

interface CheckedTree {
  objects: readonly TreeObject[];
  locate: Locate;
  tree: Pick<FluxTree, "unread">;
}

/** The entries of these kinds mean something only in the release that uses them. */
const DATA_KINDS = ["ConfigMap", "Secret"];

/**
 * Checks the seeds and all unencrypted objects of the tree against the site. `formatRangeFault`
 * formats a fault of `cluster.loadBalancer` in the site file.
 */
export async function siteFitWarnings(
  site: SiteTopology,
  seeds: readonly Placed[],
  formatRangeFault: FaultFormatter,
  source?: CheckedTree,
): Promise<string[]> {
  const seedObjects = seeds.flatMap(({ sources = [] }) => sources);
  const otherObjects = source?.objects.filter((object) => !seedObjects.includes(object)) ?? [];
  const otherSubjects = source ? await readFitSubjects(otherObjects, source.locate) : [];
  const subjects = [...seeds, ...otherSubjects];
  const facts = collectSiteFitFacts(site, subjects);
  if (facts === undefined) return [];

  const faults = new Map<Placed, ValueFault[]>();
  const warnings: string[] = [];
  for (const subject of subjects) {
    const found = findFaults(subject, facts, seeds.includes(subject));
    faults.set(subject, found);
    warnings.push(...found.map(subject.said));
  }

  // Without a tree, Pulumi applies the address pool and the announcement policy.
  if (source !== undefined) {
    const hasUnread = mayHideServiceIps(source.tree, otherObjects);
    const setup = readLoadBalancerSetup(subjects, facts, hasUnread);
    for (const { subject, ...fault } of serviceFaults(setup, faults)) {
      const format = subject?.said ?? formatRangeFault;
      warnings.push(format(fault));
    }
  }
  return [...new Set(warnings)];
}

/**
 * Runs the checks of the subject's chart, and the general ones of table.ts on the other values.
 * The faults that its chart finds in a seed are left out, because seeds.ts reports them.
 */
function findFaults(subject: Placed, facts: FitFacts, isSeed: boolean): ValueFault[] {
  const chartFaults = [...foreignFaults(subject.type, subject.content, facts.cluster)];
  if (!facts.isImported) {
    const disks = mapDisksByNode(facts.vms, facts.hypervisors);
    chartFaults.push(...cephDiskFaults(subject.content, disks));
  }
  const faultyPaths = new Set(chartFaults.map(({ path }) => path.join()));
  const generalFaults = siteFitFaults(subject, facts).filter(
    ({ path }) => !faultyPaths.has(path.join()),
  );
  return isSeed ? generalFaults : [...chartFaults, ...generalFaults];
}

/** Whether an unread part of the tree, or an encrypted object, may affect the IPs of Services. */
function mayHideServiceIps(
  { unread }: CheckedTree["tree"],
  objects: readonly TreeObject[],
): boolean {
  if (unread.some(({ isIdle }) => isIdle !== true)) return true;
  return objects.some(({ kind, isEncrypted }) => isEncrypted === true && mayAffectServiceIps(kind));
}

/** Makes a subject of each unencrypted object that is meant for this cluster. */
export async function readFitSubjects(
  objects: readonly TreeObject[],
  locate: Locate,
): Promise<Placed[]> {
  const unencrypted = await plainObjects(objects);
  const readable = unencrypted.map(({ one }) => one);
  const subjects: Promise<Placed>[] = [];
  for (const { one: object, object: content } of unencrypted) {
    const isForOtherCluster = dig(content, "spec", "kubeConfig") !== undefined;
    if (isForOtherCluster || DATA_KINDS.includes(object.kind)) continue;
    subjects.push(
      isHelmRelease(object)
        ? readReleaseSubject(object, content, readable, locate)
        : readObjectSubject(object, content, locate),
    );
  }
  return Promise.all(subjects);
}

/** A HelmRelease is checked as its values, which can come from other objects of `readable`. */
async function readReleaseSubject(
  release: TreeObject,
  content: JsonMap,
  readable: readonly TreeObject[],
  locate: Locate,
): Promise<Placed> {
  const merged = await helmValues(content, release.namespace, readable);
  return {
    type: await lookUpChartName(release, content, readable),
    content: merged.values,
    said: helmFaultFormatter(locate, release, await release.read(), merged),
    sources: [release, ...merged.layers.map((layer) => layer.object)],
    release: {
      name: objectLabel(release),
      namespace: helmReleaseNames(release, content).namespace,
      isSeed: false,
      isIncomplete: merged.layers.length < listAt(content, "spec", "valuesFrom").length,
    },
  };
}

/** An object is checked as it is, but a CephCluster as the values of the chart that makes one. */
async function readObjectSubject(
  object: TreeObject,
  content: JsonMap,
  locate: Locate,
): Promise<Placed> {
  const format: FaultFormatter = (fault) => formatFault(locate, { ...fault, object });
  if (object.kind !== "CephCluster") {
    return { type: object.kind, content, said: format, sources: [object] };
  }
  const isSecret = isSecretAt(await object.read(), "spec", "storage");
  const formatInSpec: FaultFormatter = ({ path, what, unquoted = what, remedy }) =>
    format({ path: ["spec", ...path.slice(1)], what: isSecret ? unquoted : what, remedy });
  const values = { [CEPH_SPEC]: mapAt(content, "spec") };
  return { type: "rook-ceph-cluster", content: values, said: formatInSpec };
}
