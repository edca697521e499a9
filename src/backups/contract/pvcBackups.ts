/** Names that the backups of PVCs use in the cluster. */
import { DOCS } from "../../contract/manual";

export const PVC_BACKUPS_PAGE = `${DOCS}/backups.md`;

/** Annotates the interim PVC through which a restore fills a volume: NAMESPACE/NAME. */
export const RESTORING_PVC = "pulumi-microvm/restoring";
/** Annotates a volume with the ID of the snapshot that has filled it. */
export const RESTORED_SNAPSHOT = "pulumi-microvm/restored-snapshot";
/**
 * Annotates a volume that was restored, reattached or accepted: since when it has the data of its
 * PVC, in RFC 3339.
 */
export const PVC_DATA_SINCE = "pulumi-microvm/data-since";
/**
 * Annotates a PVC whose volume was restored or accepted. Its receipts record that. After
 * `pvc accept`, the value is its time, and the volume has it too.
 */
export const PVC_ACCEPTED = "pulumi-microvm/accepted";
/** Annotates a volume that was chosen for its PVC, and an accepted PVC: rules/generations.ts. */
export const VOLUME_GENERATION = "pulumi-microvm/volume-generation";
/** The ID of the record of owed data for which a volume has got its generation. */
export const CHOSEN_FOR_RECORD = "pulumi-microvm/chosen-for";
/** Annotates a volume that has gone to a PVC of another name. The value is the former PVC. */
export const MOVED_FROM = "pulumi-microvm/moved-from";
/** Annotates a volume that was given back, and a PVC whose `volumeName` we have set. */
export const REATTACHED = "pulumi-microvm/reattached";
/** Annotates a volume that we have reserved for a PVC, until it is bound. */
export const PV_REATTACHING = "pulumi-microvm/reattaching";
/** Annotates a volume that we took from its PVC. The value names the other volume. */
export const REPLACED_BY = "pulumi-microvm/replaced-by";

/** Annotates a restored volume with the number of items that its backup had lost. */
export const RESTORED_WITHOUT = "pulumi-microvm/restored-without";
