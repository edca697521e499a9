/** The programs with which `recover` opens the backups of a site. */
import type { SiteModel } from "../../../site/model";
import { checkRestic, checkOnPath } from "../../terminal/programs";
import type { DoctorFinding } from "../../terminal/programs";
import { treeContains } from "./addOns";

/**
 * `up` runs neither restic nor age, so without this check they would first be missed in a recovery.
 * sops, which opens the keys of the bucket, is among the tools of the add-ons.
 */
export async function checkRecoveryTools({ cluster, gitOps }: SiteModel): Promise<DoctorFinding[]> {
  const hasBucket = gitOps?.tree !== undefined && (await treeContains(gitOps.tree, "k8up.io/v1"));
  const hasBackups = hasBucket || cluster?.backup !== undefined;
  return [
    ...(hasBucket ? await checkRestic("a recovery reads the bucket with it") : []),
    ...(hasBackups ? checkOnPath("age", "age", "a recovery opens the backups with it") : []),
  ];
}
