/** Follows docs/returned-host.md in the lab. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { rescueScript } from "../rescueCommands";
import { MAIN, STACK, execute } from "./lab";

/**
 * Gets the files of a local volume (`pvc-...`) from a stopped VM. Returns the local directory that
 * has them. Its parent is temporary, and the caller may remove it.
 */
export async function rescueFiles(host: string, vm: string, directory: string): Promise<string> {
  const target = mkdtempSync(join(tmpdir(), "rescued-"));
  const script = rescueScript({ host, vm, directory, target });
  await execute("sh", "-c", script, "sh", process.execPath, MAIN, STACK);
  return join(target, directory);
}
