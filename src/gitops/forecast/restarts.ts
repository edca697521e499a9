/** Whether the change of a workload restarts its app. Pure. */
import { isDeepStrictEqual } from "node:util";
import { dig, isTrueAt, textAt } from "../tree/json";
import type { JsonMap } from "../tree/json";

const WORKLOADS = ["Deployment", "StatefulSet", "DaemonSet"];

/** A new template replaces the pods of a workload, unless the workload holds them. */
export function replacesPods(before: JsonMap, after: JsonMap): boolean {
  if (textAt(after, "apiVersion") !== "apps/v1") return false;
  if (!WORKLOADS.includes(textAt(after, "kind"))) return false;
  const keepsPods =
    isTrueAt(after, "spec", "paused") ||
    textAt(after, "spec", "updateStrategy", "type") === "OnDelete";
  const hasNoPods = [before, after].some((one) => dig(one, "spec", "replicas") === 0);
  if (keepsPods || hasNoPods) return false;
  return !isDeepStrictEqual(dig(before, "spec", "template"), dig(after, "spec", "template"));
}
