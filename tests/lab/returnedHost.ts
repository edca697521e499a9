/** Follows docs/recovery.md#a-host-that-came-back in the lab. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execute, ok, program } from "./lab";

/** Runs the `keep-off` of a screen, or that of the page if the host has held its VMs back. */
export async function keepOldVmsOff(host: string, screen: string): Promise<string> {
  expect(screen).toContain(`${host} is back`);
  const [words = `keep-off ${host}`] = RegExp(`keep-off ${host} .*`).exec(screen) ?? [];
  const text = await ok(program(...words.split(" "), "--confirm", host));
  // Each side has learned the other's hardware addresses.
  await execute("ip", "neighbour", "flush", "all");
  return text;
}

export interface Rescued {
  /** The name of the volume that was fetched: `pvc-...`. */
  volume: string;
  /** The local directory with its files. */
  files: string;
  stdout: string;
  /** The temporary directory that has `files`. The caller may remove it. */
  target: string;
}

/**
 * Runs `pvc rescue` for NAMESPACE/PVC. If it lists directories instead, this fails, unless
 * `mayChoose` lets it take the one that has changed last.
 */
export async function rescueFiles(host: string, pvc: string, mayChoose = false): Promise<Rescued> {
  const target = mkdtempSync(join(tmpdir(), "rescued-"));
  const files = join(target, "files");
  const rescue = (...more: string[]) =>
    program("pvc", "rescue", pvc, "--host", host, "-o", files, ...more);
  const listVolumes = (text: string) => text.match(/(?<=^ +)pvc-[\da-f-]{36}/gm) ?? [];
  let result = await rescue();
  if (mayChoose && result.code === 2) {
    const former = result.text.replaceAll(/.*\n +the present volume.*/g, "");
    result = await rescue("--volume", listVolumes(former).at(-1) ?? "");
  }
  await ok(Promise.resolve(result));
  const { stdout } = result;
  return { volume: listVolumes(stdout)[0] ?? "", files, stdout, target };
}

/** The volume `var` of an old VM. */
export interface OldDisk {
  host: string;
  vm: string;
  /** The `TIME` in its name, if a recovery has set it aside. */
  setAsideAt?: string | undefined;
}

/** The image that `status` lists as set aside, or else the VM's own. */
export async function findOldDisk(host: string, vm: string): Promise<OldDisk> {
  const { stdout } = await program("status");
  const row = RegExp(`${host}: volume ${vm}\\.var-(\\w+): an image of an abandoned VM`);
  return { host, vm, setAsideAt: row.exec(stdout.replaceAll(/\s+/g, " "))?.[1] };
}

/** The `purge` of "Use the host again", for a host without `forget`. Returns its output. */
export function purgeOldDisk({ host, vm, setAsideAt }: OldDisk): Promise<string> {
  const names = setAsideAt === undefined ? [vm, `${vm}.var`] : [`${vm}.var-${setAsideAt}`];
  const answers = names.flatMap((name) => ["--confirm", name]);
  return ok(program("purge", ...names, "--host", host, ...answers));
}
