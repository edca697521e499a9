/** Finds the files of K8up, which made the backups of PVCs in releases up to 0.17.0. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { GitOpsModel, GitOpsTreeModel } from "../../site/gitops/model";

function backupFilePaths({ directory, path }: GitOpsTreeModel) {
  const own = join(directory, "claim-backups", path.replace(/^clusters\//, ""));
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

/** Their absolute paths. Undefined if the tree has no K8up of ours. */
export function findK8upFiles(gitOps: GitOpsModel | undefined): BackupFilePaths | undefined {
  const paths = gitOps?.tree && backupFilePaths(gitOps.tree);
  return paths && existsSync(paths.list) ? paths : undefined;
}
