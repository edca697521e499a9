/** The programs of the backups. */
import { ensureGuestNode, ensureRestic } from "../kubernetes/backupPrograms";
import { ensureObjectStore } from "../standIns/objectStore";

/** Those that the guests and the lab's commands link to. */
export async function provideBackupPrograms(): Promise<void> {
  await ensureGuestNode();
  await ensureRestic();
}

/** Those that only tests wait for. */
export async function ensureBackupPrograms(): Promise<void> {
  await ensureRestic();
  await ensureObjectStore();
}
