/** Reads what the provider has stored in the cluster for the backups. */
import { z } from "zod";
import {
  BACKUP_ANNOTATION,
  BACKUP_NAMESPACE,
  BACKUP_SETTINGS_NAME,
  REPOSITORY_IDS_NAME,
  backupSettingsSchema,
} from "../contract/backups";
import type { BackupSettings } from "../contract/backups";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { isScratchPvc } from "../../clients/kube/volumes";
import type { KubePvc } from "../../clients/kube/volumes";

const NAMESPACE_API = `/api/v1/namespaces/${BACKUP_NAMESPACE}`;
export const BACKUP_MAPS_API = `${NAMESPACE_API}/configmaps`;

export interface InstalledBackups extends BackupSettings {
  /** When the cluster has got its backups, in RFC 3339. */
  created: string;
}

const entries = z.record(z.string(), z.string());

/** Undefined if the cluster has no bucket. */
export async function readBackupSettings(
  objects: ObjectApi,
): Promise<InstalledBackups | undefined> {
  const found = await objects.get(`${BACKUP_MAPS_API}/${BACKUP_SETTINGS_NAME}`);
  if (found === undefined) return undefined;
  const { settings } = z.object({ settings: z.string() }).parse(found["data"]);
  const created = z.string().parse(found.metadata["creationTimestamp"]);
  return { ...backupSettingsSchema.parse(JSON.parse(settings)), created };
}

export const REPOSITORY_IDS_API = `${BACKUP_MAPS_API}/${REPOSITORY_IDS_NAME}`;

/** The ID of each repository that was created, by its address. */
export async function readRepositoryIds(objects: ObjectApi): Promise<Record<string, string>> {
  const { ids = "{}" } = entries.parse((await objects.get(REPOSITORY_IDS_API))?.["data"] ?? {});
  return entries.parse(JSON.parse(ids));
}

/** Whether the owner has excluded the PVC, or it ends with its pod or job. */
export function needsNoBackup(
  pvc: KubePvc,
  { excludedNamespaces }: Pick<BackupSettings, "excludedNamespaces">,
): boolean {
  const { namespace, annotations } = pvc.metadata;
  return (
    /^(false|f|0)$/i.test(annotations[BACKUP_ANNOTATION] ?? "") ||
    excludedNamespaces.includes(namespace) ||
    isScratchPvc(pvc)
  );
}
