/** The rules for the inputs of `Seed`, and the state of a release in the cluster. */
import type { Inputs, State } from "../../../contract/resources/seed";
import { chartName } from "../../../contract/gitops";
import type { SeedChart } from "../../../contract/gitops";
import { isMap, merged, parseJson, parseValues } from "../../../contract/json";
import type { HelmRelease } from "../../../clients/helm/helmReleases";
import type { Release } from "../../../clients/helm/release";
import { isAsWanted, isPending, sameKeys } from "../../../clients/helm/release";
import { isOurs, ownerLabels, stackIn } from "../../../clients/helm/ownership";
import type { Releases } from "../../../clients/helm/releases";
import { ProviderError } from "../../../base/errors";
import type { InputFault } from "../../lifecycle/resource";

export type { Inputs, State };

/** The chart of inputs in which `faultsOf` has found no faults. */
export function chartOf({ chart }: Inputs): SeedChart {
  const { kind, url = "", name = "", path = "", version, plainHttp, ca } = chart;
  const charts: Record<SeedChart["kind"], SeedChart> = {
    repository: { kind: "repository", url, name, version, ca },
    oci: { kind: "oci", url, version, plainHttp, ca },
    path: { kind: "path", path, name, version },
  };
  return charts[kind];
}

export function faultsOf({ chart: given, values, ...wanted }: Inputs): InputFault[] {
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
  if (!isMap(parseJson(values)))
    faults.push({ property: "values", reason: "must be a JSON object" });
  if (!isMap(parseJson(wanted.overrides ?? "{}"))) {
    faults.push({ property: "overrides", reason: "must be a JSON object" });
  }
  if (wanted.storageNamespace !== wanted.namespace) {
    const reason = "must equal namespace: there the program helm keeps its records";
    faults.push({ property: "storageNamespace", reason });
  }
  return faults;
}

export interface Observed {
  /** The latest revision. Undefined: there is none. */
  release: Release | undefined;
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
  { release, helmRelease, hasFlux }: Observed,
  recorded: State | undefined,
): boolean =>
  helmRelease !== undefined || hasFlux || (recorded?.owner === "flux" && release !== undefined);

export const releaseKey = ({ storageNamespace, releaseName }: Inputs): string =>
  `${storageNamespace}/${releaseName}`;

/** The HelmRelease of the tree, or another one that manages the same release. */
export function helmReleaseFor(
  wanted: Inputs,
  { helmReleases }: Pick<Releases, "helmReleases">,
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
export function refuseForeign({ urn }: { urn: string }, wanted: Inputs, release: Release): void {
  if (isOurs(release.labels, urn)) return;
  const name = `the Helm release ${releaseKey(wanted)}`;
  const stack = stackIn(release.labels);
  const labels = Object.entries(ownerLabels(urn)).map(([key, value]) => `${key}=${value}`);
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
export function withFirstValues(wanted: Inputs, release: Release | undefined): Inputs {
  if (wanted.firstValues === undefined && wanted.overrides === undefined) return wanted;
  const first = parseValues(wanted.firstValues ?? "{}");
  const kept = isMap(release?.values) ? sameKeys(release.values, first) : first;
  const stated = merged(parseValues(wanted.values), parseValues(wanted.overrides ?? "{}"));
  return { ...wanted, values: JSON.stringify(merged(kept, stated)) };
}

/**
 * Disables the check by which Cilium's chart fails if it has a ServiceMonitor and the cluster lacks
 * that kind (templates/validate.yaml). This changes no object. Pure.
 */
export function withTrust(wanted: Inputs): Inputs {
  const mayCheck =
    chartName(chartOf(wanted)) === "cilium" && /"serviceMonitor"/.test(wanted.values);
  if (!mayCheck) return wanted;
  const trust = { prometheus: { serviceMonitor: { trustCRDsExist: true } } };
  return { ...wanted, values: JSON.stringify(merged(parseValues(wanted.values), trust)) };
}

/** The next step for a release that Pulumi still manages. */
export type Step = "install" | "install again" | "unlock" | "upgrade" | "nothing";

export function stepFor(wanted: Inputs, release: Release | undefined, hasNewKinds = false): Step {
  if (release === undefined) return "install";
  if (release.status === "uninstalled") return "install again";
  if (isPending(release.status) || release.status === "uninstalling") return "unlock";
  const whole = withFirstValues(wanted, release);
  const isInstalled = ({ values }: Inputs): boolean =>
    isAsWanted(release, { chart: chartOf(wanted), values });
  const isDone =
    release.status === "deployed" && !hasNewKinds && [whole, withTrust(whole)].some(isInstalled);
  return isDone ? "nothing" : "upgrade";
}

/** The output `status`. */
export function statusOf(wanted: Inputs, release: Release, hasNewKinds = false): string {
  switch (stepFor(wanted, release, hasNewKinds)) {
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
