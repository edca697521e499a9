/** Decides between local volumes and Ceph: by `--storage`, by a question, or by what is safe. */
import { DOCS } from "../../../../contract/manual";
import type { SiteModel } from "../../../../site/model";
import { failUsage } from "../../../terminal/errors";
import { askYesNo } from "../../../terminal/question";
import type { NewHost } from "../hosts";
import { CEPH_SAFE_HOSTS } from "../proposal";
import type { InitFlags, InitArgs } from "../request";
import { chooseCephLayout, hasVolume, cephReplicaCount } from "./ceph";
import type { Ceph } from "./ceph";

const TOO_FEW_HOSTS =
  "it needs three hosts to survive the loss of one. To get Ceph anyway, pass --storage ceph";

/** Chooses the layout of Ceph. One without workers means local volumes only. */
export async function chooseStorage(
  site: SiteModel,
  hosts: readonly NewHost[],
  { storage, yes }: InitFlags,
): Promise<Ceph> {
  const ceph = chooseCephLayout(site, hosts);
  const without = (...reasons: string[]): Ceph => ({ ...ceph, workers: [], reasons });
  const local = without("you have chosen local storage");
  if (storage === "local") return local;
  if (storage === "ceph" && ceph.workers.length === 0) {
    failUsage(
      `Ceph does not fit, because ${ceph.reasons.join("; ")}`,
      "Pass --storage local, or make room for Ceph.",
    );
  }
  // A raw volume in the site means that Ceph has been chosen already.
  if (storage === "ceph" || ceph.workers.length === 0 || ceph.workers.some(hasVolume)) return ceph;
  if (cephReplicaCount(ceph) < CEPH_SAFE_HOSTS) return without(...ceph.reasons, TOO_FEW_HOSTS);
  if (yes === true || !process.stdin.isTTY) return ceph;
  const question =
    "Add Ceph, which keeps 3 replicas of a volume on different hosts? " +
    "Without it, each volume is on the disk of one worker.";
  return (await askYesNo(question, "Pass --storage local or --storage ceph.", true)) ? ceph : local;
}

/** Throws if `--storage` differs from what a site with a tree has. */
export function requireSameStorage(
  seeds: readonly { name: string }[],
  { flags: { storage }, siteFile }: InitArgs,
): void {
  const present = seeds.some(({ name }) => name === "rookCeph") ? "ceph" : "local";
  if (storage === undefined || storage === present) return;
  failUsage(
    `${siteFile} already has the storage ${present}, and --storage does not change it`,
    present === "local"
      ? `Omit --storage, and add Ceph by hand: ${DOCS}/gitops.md#add-ceph-when-a-third-host-arrives`
      : "Omit --storage. Beside Ceph, a PVC is local unless it names the class ceph-block.",
  );
}
