/**
 * Finds API versions that clients still use, although a later Kubernetes removes them. Each API
 * server counts such requests since its start, in the metric `apiserver_requested_deprecated_apis`.
 * Pure.
 */
import { minorOf } from "../../clients/k0s/members";

const METRIC = "apiserver_requested_deprecated_apis{";

/**
 * `metrics`: one text per API server. `to`: the new version of k0s. Returns names such as
 * `policy/v1beta1 evictions`.
 */
export function removedApis(metrics: readonly string[], to: string): string[] {
  const found = metrics
    .flatMap((text) => text.split("\n"))
    .filter((line) => line.startsWith(METRIC))
    .map(labelsOf)
    .filter((labels) => minorOf(labels.get("removed_release") ?? "") <= minorOf(to))
    .map(nameOf);
  return [...new Set(found)].sort();
}

function labelsOf(line: string): Map<string, string> {
  const pairs = line.matchAll(/([a-z_]+)="([^"]*)"/g);
  return new Map([...pairs].map(([, key = "", value = ""]) => [key, value]));
}

function nameOf(labels: Map<string, string>): string {
  const [group = "", version = "", resource = ""] = ["group", "version", "resource"].map(
    (key) => labels.get(key) ?? "",
  );
  return `${group === "" ? version : `${group}/${version}`} ${resource}`;
}

/** The warning in the preview of an upgrade. Empty if clients use no removed API version. */
export function describeRemoved(names: readonly string[], to: string): string {
  if (names.length === 0) return "";
  const version = `Kubernetes 1.${minorOf(to)}`;
  return (
    `Clients use API versions that ${version} does not have: ${names.join(", ")}. ` +
    "Change their manifests before the upgrade."
  );
}
