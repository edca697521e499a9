/**
 * Warns of values that describe other machines or another network than those of the site. An
 * example is a disk for Ceph that no VM has.
 *
 * A subject of these checks is an object of the tree, or the values of a Helm release. The checks
 * do not know parts with `enabled: false`, the defaults of charts, or the network interfaces and
 * routes of the user's own modules.
 */
import { cephDiskFaults, mapDisksByNode } from "../releases/cephDisks";
import type { Locate, FaultFormatter, ValueFault } from "../releases/fault";
import { foreignFaults } from "../releases/foreignValues";
import type { TreeObject } from "../tree/objects";
import type { FluxTree } from "../tree/walk";
import { collectSiteFitFacts } from "./facts";
import type { FitFacts, SiteTopology, FitSubject } from "./facts";
import { serviceFaults } from "./services/faults";
import { readLoadBalancerSetup, mayAffectServiceIps } from "./services/inventory";
import { readFitSubjects } from "./subjects";
import { siteFitFaults } from "./table";

interface CheckedTree {
  objects: readonly TreeObject[];
  locate: Locate;
  tree: Pick<FluxTree, "unread">;
}

/**
 * Checks the seeds and all unencrypted objects of the tree against the site. `formatRangeFault`
 * formats a fault of `cluster.loadBalancer` in the site file.
 */
export async function siteFitWarnings(
  site: SiteTopology,
  seeds: readonly FitSubject[],
  formatRangeFault: FaultFormatter,
  source?: CheckedTree,
): Promise<string[]> {
  const seedObjects = seeds.flatMap(({ sources = [] }) => sources);
  const otherObjects = source?.objects.filter((object) => !seedObjects.includes(object)) ?? [];
  const otherSubjects = source ? await readFitSubjects(otherObjects, source.locate) : [];
  const subjects = [...seeds, ...otherSubjects];
  const facts = collectSiteFitFacts(site, subjects);
  if (facts === undefined) return [];

  const faults = new Map<FitSubject, ValueFault[]>();
  const warnings: string[] = [];
  for (const subject of subjects) {
    const found = findFaults(subject, facts, seeds.includes(subject));
    faults.set(subject, found);
    warnings.push(...found.map(subject.format));
  }

  // Without a tree, Pulumi applies the address pool and the announcement policy.
  if (source !== undefined) {
    const hasUnread = mayHideServiceIps(source.tree, otherObjects);
    const setup = readLoadBalancerSetup(subjects, facts, hasUnread);
    for (const { subject, ...fault } of serviceFaults(setup, faults)) {
      const format = subject?.format ?? formatRangeFault;
      warnings.push(format(fault));
    }
  }
  return [...new Set(warnings)];
}

/**
 * Runs the checks of the subject's chart, and the general ones of table.ts on the other values.
 * The faults that its chart finds in a seed are left out, because seeds.ts reports them.
 */
function findFaults(subject: FitSubject, facts: FitFacts, isSeed: boolean): ValueFault[] {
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
