/** What a release still needs, and how the output `status` reports it. Pure. */
import { isAsWanted, isPending } from "../../clients/helm/release";
import type { Release } from "../../clients/helm/release";
import { chartOf, withFirstValues } from "./state";
import type { Inputs } from "./state";

/** The next step for a release that Pulumi still manages. */
export type Step = "install" | "install again" | "unlock" | "upgrade" | "nothing";

export function stepFor(wanted: Inputs, release: Release | undefined): Step {
  if (release === undefined) return "install";
  if (release.status === "uninstalled") return "install again";
  if (isPending(release.status) || release.status === "uninstalling") return "unlock";
  const { values } = withFirstValues(wanted, release);
  const isDone =
    release.status === "deployed" && isAsWanted(release, { chart: chartOf(wanted), values });
  return isDone ? "nothing" : "upgrade";
}

/** The output `status`. */
export function statusOf(wanted: Inputs, release: Release): string {
  switch (stepFor(wanted, release)) {
    case "nothing":
      return "deployed";
    case "unlock":
      return "pending";
    case "upgrade":
      return release.status === "deployed" ? "changed" : "failed";
    default:
      return release.status;
  }
}
