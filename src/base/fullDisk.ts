/** Explains a write that has failed because a disk of this machine is full. */
import { statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, resolve } from "node:path";
import { nodeErrorCode, unlessThrown } from "../contract/errors";
import { withRemedyBelow } from "../contract/faults";
import type { FaultAndRemedy } from "../contract/faults";
import { cacheDirectory } from "./cache";

/** The clean-up after the failure has freed a little. */
const NEARLY_FULL_BYTES = 16 * 1024 * 1024;

/** Undefined for any other error. */
export function findFullDiskFault(error: unknown, project = "."): FaultAndRemedy | undefined {
  const code = nodeErrorCode(error);
  if (code !== "ENOSPC" && code !== "EDQUOT") return undefined;
  const path: unknown = Reflect.get(Object(error), "path");
  const places = typeof path === "string" ? [dirname(path)] : listFullPlaces(project);
  return {
    what: `this machine has no space left in ${places.join(" or ")} (${code})`,
    remedy: "Free some space there, and repeat the command.",
  };
}

export function explainFullDisk(error: unknown, project?: string): string | undefined {
  const fault = findFullDiskFault(error, project);
  return fault && withRemedyBelow(fault.what, fault.remedy);
}

/** Node's error for a `write` has no path. A quota cannot be seen, so then all are suspects. */
function listFullPlaces(project: string): string[] {
  const cache = dirname(cacheDirectory("evaluations"));
  const runtime = process.env["XDG_RUNTIME_DIR"] || tmpdir();
  const all = [...new Set([resolve(project), tmpdir(), runtime, cache])];
  const full = all.filter((place) => {
    const disk = unlessThrown(() => statfsSync(place));
    return disk !== undefined && disk.bavail * disk.bsize < NEARLY_FULL_BYTES;
  });
  return full.length > 0 ? full : all;
}
