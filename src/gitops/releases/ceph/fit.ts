/**
 * Whether the Ceph of a release can work on the VMs of the site. Pure.
 *
 * Node affinities and device classes are not checked. The chart's defaults are known only for
 * Rook's own repository.
 */
import { chartName } from "../../../contract/gitops";
import type { SeedChart } from "../../../contract/gitops";
import { isImportedMember } from "../../../contract/names";
import { isTrueAt, listAt, helmMerge } from "../../tree/json";
import type { JsonMap } from "../../tree/json";
import { CEPH_SPEC } from "../cephDisks";
import type { Disks } from "../cephDisks";
import type { Misfit } from "../fault";
import { cephDaemonMisfits, checkOsdNodes, cephWorkers } from "./nodes";
import { topologyLabelMisfits, poolMisfits } from "./pools";

const ROOKS_CHART = /^(https:\/\/charts\.rook\.io|oci:\/\/ghcr\.io\/rook)\//;
const THREE = { replicated: { size: 3 } };

/** rook deploy/charts/rook-ceph-cluster/values.yaml. A copy of the chart may have others. */
const DEFAULTS: JsonMap = {
  [CEPH_SPEC]: {
    mon: { count: 3, allowMultiplePerNode: false },
    logCollector: { enabled: true },
    resources: {
      mon: { requests: { cpu: "1000m", memory: "1Gi" } },
      mgr: { requests: { cpu: "500m", memory: "512Mi" } },
      osd: { requests: { cpu: "1000m", memory: "4Gi" } },
      logcollector: { requests: { cpu: "100m", memory: "100Mi" } },
    },
  },
  cephBlockPools: [{ name: "ceph-blockpool", spec: THREE }],
  cephFileSystems: [{ name: "ceph-filesystem", spec: { metadataPool: THREE } }],
  cephObjectStores: [{ name: "ceph-objectstore", spec: { metadataPool: THREE } }],
};

/** Checks Ceph's daemons and pools against the VMs. `needsAllOsds`: `up` awaits each named disk. */
export function cephMisfits(
  chart: SeedChart,
  stated: JsonMap,
  disks: Disks,
  needsAllOsds: boolean,
): Misfit[] {
  const hasOtherDisks =
    isTrueAt(stated, CEPH_SPEC, "external", "enable") ||
    listAt(stated, CEPH_SPEC, "storage", "storageClassDeviceSets").length > 0;
  if (chartName(chart) !== "rook-ceph-cluster" || hasOtherDisks) return [];
  const isRooks = chart.kind !== "path" && ROOKS_CHART.test(chart.url);
  const values = isRooks ? helmMerge(DEFAULTS, stated) : stated;
  const { usable, misfits } = checkOsdNodes(values, disks, needsAllOsds);
  // The remedies of the nodes come first.
  const ofPools = misfits.some(({ isFatal }) => isFatal) ? [] : poolMisfits(values, stated, usable);
  const all = [
    ...misfits,
    ...cephDaemonMisfits(values, disks),
    ...topologyLabelMisfits(cephWorkers(disks)),
    ...ofPools,
  ];
  // An imported cluster may have labels, nodes and OSDs that the site does not state.
  const isImported = [...disks.values()].some(({ vm }) => isImportedMember(vm));
  return isImported ? all.map((one) => ({ ...one, isFatal: false })) : all;
}
