/** Follows docs/returned-host.md in the lab. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { directoryInUse, purgeArguments, rescueScript } from "../rescueCommands";
import type { App, OldDisk } from "../rescueCommands";
import { MAIN, STACK, execute, ok, program } from "./lab";

/** Step 1 of "Get the files": the image that `status` lists as set aside, or else the VM's own. */
export async function findOldDisk(host: string, vm: string): Promise<OldDisk> {
  const { stdout } = await program("status");
  const row = RegExp(`${host}: volume ${vm}\\.var-(\\w+): an image of an abandoned VM`);
  return { host, vm, setAsideAt: row.exec(stdout.replaceAll(/\s+/g, " "))?.[1] };
}

export interface Rescued {
  /** The name of the volume that the app used: `pvc-...`. */
  volume: string;
  /** The local directory with its files. */
  files: string;
  /** What the page's commands have printed. */
  listing: string;
  /** The temporary directory with all copies. The caller may remove it. */
  target: string;
}

/** The other steps of "Get the files". They find the app's directory from the old disk alone. */
export async function rescueFiles(disk: OldDisk, app: App): Promise<Rescued> {
  const target = mkdtempSync(join(tmpdir(), "rescued-"));
  const script = rescueScript(disk, target);
  const listing = await execute("sh", "-c", script, "sh", process.execPath, MAIN, STACK);
  const volume = directoryInUse(listing, join(target, disk.vm), app);
  return { volume, files: join(target, disk.vm, volume), listing, target };
}

/** The `purge` of "Use the host again", for a host without `forget`. Returns its output. */
export function purgeOldDisk(disk: OldDisk): Promise<string> {
  const { names, flags } = purgeArguments(disk);
  const answers = names.flatMap((name) => ["--confirm", name]);
  return ok(program("purge", ...names, ...flags, ...answers));
}
