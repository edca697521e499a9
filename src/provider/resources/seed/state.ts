/** The rules for the inputs of `Seed`, and the state of a release in the cluster. */
import type { Inputs, State } from "../../../contract/resources/seed";
import { chartName } from "../../../contract/gitops";
import type { SeedChart } from "../../../contract/gitops";
import { isJsonMap, helmMerge, parseJson, parseValues } from "../../../contract/json";
import type { HelmRelease } from "../../../clients/helm/helmReleases";
import type { HelmState } from "../../../clients/helm/release";
import { isReleaseUpToDate, isPendingHelmStatus, sameKeys } from "../../../clients/helm/release";
import { isOurs, stackOwnerLabels, ownerStackInLabels } from "../../../clients/helm/ownership";
import type { ObservedReleases } from "../../../clients/helm/releases";
import { ProviderError } from "../../../base/errors";
import type { InputFault } from "../../lifecycle/resource";

export type { Inputs, State };

/** The chart of inputs in which `checkSeedInputs` has found no faults. */
export function seedChart({ chart }: Inputs): SeedChart {
  const { kind, url = "", name = "", path = "", version, plainHttp, ca } = chart;
  const charts: Record<SeedChart["kind"], SeedChart> = {
    repository: { kind: "repository", url, name, version, ca },
    oci: { kind: "oci", url, version, plainHttp, ca },
    path: { kind: "path", path, name, version },
  };
  return charts[kind];
}

export function checkSeedInputs({ chart: given, values, ...wanted }: Inputs): InputFault[] {
  const needed = { repository: ["url", "name"], oci: ["url"], path: ["path", "name"] } as const;
  const missing = needed[given.kind].filter((key) => (given[key] ?? "") === "");
  const faults = missing.map((key) => {
    return { property: `chart.${key}`, reason: `is required for kind ${given.kind}` };
  });
  const { url = "", kind, name = "", path = "" } = given;
  const isUrl = kind === "path" || /^(https?|oci):\/\//.test(url);
  const isOption = [name, path, given.version].some((text) => text.startsWith("-"));
  if (url !== "" && !isUrl) faults.push({ property: "chart.url", reason: "must be a URL" });
  if (isOption) faults.push({ property: "chart", reason: "must not begin with '-'" });
  if (!isJsonMap(parseJson(values)))
    faults.push({ property: "values", reason: "must be a JSON object" });
  if (!isJsonMap(parseJson(wanted.overrides ?? "{}"))) {
    faults.push({ property: "overrides", reason: "must be a JSON object" });
  }
  if (wanted.storageNamespace !== wanted.namespace) {
    const reason = "must equal namespace: there the program helm keeps its records";
    faults.push({ property: "storageNamespace", reason });
  }
  return faults;
}

export interface SeenSeed {
  /** The latest revision. Undefined: there is none. */
  release: HelmState | undefined;
  /** The HelmRelease to which the release belongs. */
  helmRelease: HelmRelease | undefined;
  /**
   * Flux applies a tree in the cluster. Only checked if there is neither a release nor a
   * HelmRelease, and the tree has a HelmRelease for it.
   */
  hasFlux: boolean;
  /** The cluster now has a kind that the release has left out, and Flux will not add it. */
  hasNewKinds?: boolean;
}

/**
 * Whether the release belongs to Flux: Flux manages it, has removed it, or will install it. In the
 * last case, this run pushes the HelmRelease, and Helm must not install the release at the same
 * time.
 */
export const isHandedOver = (
  { release, helmRelease, hasFlux }: SeenSeed,
  recorded: State | undefined,
): boolean =>
  helmRelease !== undefined || hasFlux || (recorded?.owner === "flux" && release !== undefined);

export const releaseKey = ({ storageNamespace, releaseName }: Inputs): string =>
  `${storageNamespace}/${releaseName}`;

/** The HelmRelease of the tree, or another one that manages the same release. */
export function findSeedHelmRelease(
  wanted: Inputs,
  { helmReleases }: Pick<ObservedReleases, "helmReleases">,
): HelmRelease | undefined {
  const { adopter: one, releaseName, storageNamespace } = wanted;
  return helmReleases.find(
    (found) =>
      (found.namespace === one?.namespace && found.name === one.name) ||
      (found.releaseName === releaseName && found.storageNamespace === storageNamespace),
  );
}

/**
 * Throws if the HelmRelease has faults, because its chart and values may be incomplete. Only for a
 * release that Flux does not manage yet.
 */
export function refuseFaults({ adopter }: Inputs): void {
  const { faults = [] } = adopter ?? {};
  if (faults.length === 0) return;
  throw new ProviderError("input", `the GitOps tree cannot be seeded:\n${faults.join("\n")}`);
}

/** Refuses a release with this name that this stack did not create. */
export function requireOwnSeed({ urn }: { urn: string }, wanted: Inputs, release: HelmState): void {
  if (isOurs(release.labels, urn)) return;
  const name = `the Helm release ${releaseKey(wanted)}`;
  const stack = ownerStackInLabels(release.labels);
  const labels = Object.entries(stackOwnerLabels(urn)).map(([key, value]) => `${key}=${value}`);
  const secret = `secret -n ${release.namespace} ${release.secret.metadata.name}`;
  if (stack !== undefined) {
    throw new ProviderError(
      "owned",
      `${name} belongs to the stack ${stack}`,
      `If the stack was renamed, run: kubectl label --overwrite ${secret} ${labels.join(" ")}\n` +
        "  Otherwise remove it from that stack first, or use another name here.",
    );
  }
  throw new ProviderError(
    "foreign",
    `${name} exists, and no stack has made it`,
    `To import it, run: kubectl label ${secret} ${labels.join(" ")}`,
  );
}

/**
 * Adds `firstValues` and `overrides`. Keys of `firstValues` that are already installed keep their
 * installed values. Pure.
 */
export function withFirstValues(wanted: Inputs, release: HelmState | undefined): Inputs {
  if (wanted.firstValues === undefined && wanted.overrides === undefined) return wanted;
  const first = parseValues(wanted.firstValues ?? "{}");
  const kept = isJsonMap(release?.values) ? sameKeys(release.values, first) : first;
  const stated = helmMerge(parseValues(wanted.values), parseValues(wanted.overrides ?? "{}"));
  return { ...wanted, values: JSON.stringify(helmMerge(kept, stated)) };
}

/**
 * Disables the check by which Cilium's chart fails if it has a ServiceMonitor and the cluster lacks
 * that kind (templates/validate.yaml). This changes no object. Pure.
 */
export function skipCrdCheck(wanted: Inputs): Inputs {
  const mayCheck =
    chartName(seedChart(wanted)) === "cilium" && /"serviceMonitor"/.test(wanted.values);
  if (!mayCheck) return wanted;
  const trust = { prometheus: { serviceMonitor: { trustCRDsExist: true } } };
  return { ...wanted, values: JSON.stringify(helmMerge(parseValues(wanted.values), trust)) };
}

/** The next step for a release that Pulumi still manages. */
export type HelmSeedStep = "install" | "install again" | "unlock" | "upgrade" | "nothing";

export function nextHelmStep(
  wanted: Inputs,
  release: HelmState | undefined,
  hasNewKinds = false,
): HelmSeedStep {
  if (release === undefined) return "install";
  if (release.status === "uninstalled") return "install again";
  if (isPendingHelmStatus(release.status) || release.status === "uninstalling") return "unlock";
  const whole = withFirstValues(wanted, release);
  const isInstalled = ({ values }: Inputs): boolean =>
    isReleaseUpToDate(release, { chart: seedChart(wanted), values });
  const isDone =
    release.status === "deployed" && !hasNewKinds && [whole, skipCrdCheck(whole)].some(isInstalled);
  return isDone ? "nothing" : "upgrade";
}

/** Compares a Helm release with the inputs, and returns the `status` for the state of `Seed`. */
export function seedReleaseStatus(wanted: Inputs, release: HelmState, hasNewKinds = false): string {
  switch (nextHelmStep(wanted, release, hasNewKinds)) {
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
