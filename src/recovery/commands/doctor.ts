/** The programs with which `recover` opens the backups of a site. */
import type { SiteModel } from "../../site/model";
import { checkRestic, checkOnPath } from "../../commands/terminal/programs";
import type { DoctorFinding } from "../../commands/terminal/programs";

/** `up` can do without restic and age, so without this check they would be missed in a recovery. */
export async function checkRecoveryTools({ cluster }: SiteModel): Promise<DoctorFinding[]> {
  const hasBucket = cluster?.backup?.bucket !== undefined;
  const hasBackups = cluster?.backup !== undefined;
  return [
    ...(hasBucket ? await checkRestic("a recovery reads the bucket with it") : []),
    ...(hasBackups ? checkOnPath("age", "age", "a recovery opens the backups with it") : []),
  ];
}
