/**
 * What a GitOps tree that still has K8up adds to a site. Its backups go on until `backup setup` has
 * moved it to `cluster.backup.bucket`. It reads files of the tree.
 */
import { join } from "node:path";
import { parse } from "yaml";
import { z } from "zod";
import { tryReadFile } from "../../base/files";
import { isAgePublicKey } from "../../contract/age";
import {
  BACKUP_PATH_SETTING,
  CLAIM_BACKUPS_DIRECTORY,
  CLUSTER_BACKUP_SETTING,
  STOPPED_MEMBERS_SETTING,
} from "../../contract/claimBackups";
import { unlessThrown } from "../../contract/errors";
import { isController } from "../../contract/names";
import { listStoppedMembers } from "../cluster/stoppedMembers";
import { KEPT_BACKUPS } from "../cluster/schema";
import type { BackupModel, SiteModel } from "../model";
import type { GitOpsTreeModel } from "./model";

/** The absolute paths of the files that earlier releases have written. */
export function backupFilePaths({ directory, path }: GitOpsTreeModel) {
  const own = join(directory, CLAIM_BACKUPS_DIRECTORY, path.replace(/^clusters\//, ""));
  return {
    list: join(directory, path, "claim-backups.yaml"),
    operator: join(own, "operator", "k8up.yaml"),
    schedule: join(own, "namespace", "schedule.yaml"),
    credentials: join(own, "namespace", "credentials.sops.yaml"),
    check: join(own, "check", "check.yaml"),
    checkObjects: join(own, "check", "generated.yaml"),
    ping: join(own, "check", "ping.sops.yaml"),
  };
}
export type BackupFilePaths = ReturnType<typeof backupFilePaths>;

const encrypted = z.object({
  sops: z.object({ age: z.array(z.object({ recipient: z.string() })) }),
});

/**
 * The keys of age that open the credentials of the store. Flux must decrypt those, so the stack's
 * `ageKey` is among them, also after it was replaced.
 */
function readStoreRecipients(tree: GitOpsTreeModel): string[] {
  const text = tryReadFile(backupFilePaths(tree).credentials) ?? "";
  const keys = unlessThrown(() => encrypted.parse(parse(text)).sops.age) ?? [];
  return keys.map(({ recipient }) => recipient).filter(isAgePublicKey);
}

/** Such a cluster has no timer for its backups. */
const hasOnlyImportedControllers = ({ vms }: SiteModel): boolean =>
  vms.every((vm) => !isController(vm.role) || vm.import);

/**
 * Names the members that may be down on purpose. Without a quorum, no check runs, and no API would
 * take the setting.
 */
function stoppedMembersSetting(model: SiteModel): Record<string, string> {
  const stopped = listStoppedMembers(model);
  const controllers = model.vms.filter(({ role }) => isController(role));
  const running = controllers.filter(({ hostName }) => !stopped.includes(hostName));
  if (stopped.length === 0 || 2 * running.length <= controllers.length) return {};
  return { [STOPPED_MEMBERS_SETTING]: stopped.join("/") };
}

/** Gives a site whose tree has the daily check a schedule for the backups of its cluster. */
export function withClusterBackups(model: SiteModel): SiteModel {
  const { cluster, gitOps } = model;
  if (!cluster || !gitOps?.tree) return model;
  if (tryReadFile(backupFilePaths(gitOps.tree).check) === undefined) return model;
  const settings = { ...gitOps.settings, ...stoppedMembersSetting(model) };
  const expecting = (schedule: BackupModel["schedule"]): SiteModel => ({
    ...model,
    gitOps: { ...gitOps, settings: { ...settings, [CLUSTER_BACKUP_SETTING]: schedule } },
  });
  // A copy is made anew, and never restored.
  if (model.copies !== undefined) return expecting("none");
  if (cluster.backup?.bucket) return expecting(cluster.backup.schedule);
  const { recipients = [], keep = KEPT_BACKUPS, schedule = "none" } = cluster.backup ?? {};
  const wanted = schedule === "none" ? "daily" : schedule;
  const backup: BackupModel = {
    recipients: [...new Set([...recipients, ...readStoreRecipients(gitOps.tree)])],
    keep,
    schedule: hasOnlyImportedControllers(model) ? "none" : wanted,
  };
  if (backup.recipients.length === 0) return expecting(backup.schedule);
  return { ...expecting(backup.schedule), cluster: { ...cluster, backup } };
}

/** Whether the site still has the backups of K8up. */
export const hasBucketOnlyInTree = ({ cluster, gitOps }: SiteModel): boolean =>
  cluster?.backup?.bucket === undefined && BACKUP_PATH_SETTING in (gitOps?.settings ?? {});
