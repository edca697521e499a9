/**
 * Which volumes outlive their PVCs. Pure. The controllers have no Node, so
 * pvcs/scripts/guests/k0s-retain-patch.sh says the same in shell.
 */
import { RESTORING_PVC } from "../../backups/contract/pvcBackups";
import { shortList } from "../../contract/plural";

/** The label of a volume whose reclaim policy we have changed. Its value is the former policy. */
export const FORMER_RECLAIM_LABEL = "pulumi-microvm/former-policy";

/** The owner creates this StorageClass for a runner whose PVCs have no `ownerReferences`. */
const SCRATCH_CLASS = "pulumi-microvm-scratch";

/** The objects that are one run of a job, as GROUP/KIND. */
const RUNS = [
  "/Pod",
  "batch/Job",
  "argoproj.io/Workflow",
  "tekton.dev/PipelineRun",
  "tekton.dev/TaskRun",
];

export interface PvcLifetime {
  className: string;
  owners: readonly { apiVersion: string; kind: string }[];
}

/** Whether the data of a PVC ends with a job. Kubernetes deletes a PVC with its last owner. */
export function isScratchData({ className, owners }: PvcLifetime): boolean {
  const kinds = owners.map(
    ({ apiVersion, kind }) => `${apiVersion.replace(/\/?[^/]*$/, "")}/${kind}`,
  );
  const endsWithRun = kinds.length > 0 && kinds.every((one) => RUNS.includes(one));
  return endsWithRun || className === SCRATCH_CLASS;
}

type Marks = Readonly<Record<string, unknown>>;

/**
 * Whether we give Retain to a bound volume that lacks it. We do that once: if the volume has our
 * label, its owner has set it back. A restore retains its own volume when that is full.
 */
export const isToRetain = (
  volumeLabels: Marks,
  pvc: PvcLifetime & { annotations: Marks },
): boolean =>
  !(FORMER_RECLAIM_LABEL in volumeLabels) &&
  !(RESTORING_PVC in pvc.annotations) &&
  !isScratchData(pvc);

export const MAX_LISTED_PVCS = 20;

/** For a status and a preview. */
export const unretainedText = (pvcs: readonly string[]): string =>
  `PVCs whose volume the next up retains: ${shortList(MAX_LISTED_PVCS, pvcs)}`;
