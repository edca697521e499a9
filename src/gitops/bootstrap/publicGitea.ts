/**
 * Warns of a public repository in a Gitea before 1.27.1. Anybody who reaches such a server can read
 * its files without a login, among them its own tokens (CVE-2026-59774, GHSA-6v53-hr58-556r). Pure.
 */
import { compareVersions } from "../../base/version";
import { chartName, isExactSemver } from "../../contract/gitops";
import type { SeedRelease } from "../../contract/resources/seed";
import { parseValues } from "../../contract/json";
import { dig, textAt } from "../tree/json";
import type { BootstrapObject } from "./files";

/** The last version of Gitea 1, for the remedy and for new sites. Renovate proposes later ones. */
export const GITEA_IMAGE_TAG = "1.27.3";
const FIXED_GITEA = "1.27.1";
/** This chart has Gitea 1.27.0. Later ones are not checked. */
const LAST_AFFECTED_CHART = "12.7.0";

/** Undefined if Flux logs in, or if the version is fixed or unknown. */
export function publicGiteaWarning(
  source: BootstrapObject | undefined,
  release: SeedRelease | undefined,
): string | undefined {
  const isPublic = source !== undefined && dig(source.object, "spec", "secretRef") === undefined;
  if (!isPublic || release === undefined || !isAffected(release)) return undefined;
  return (
    `gitops.seeds.gitea: the repository is public, and in Gitea before ${FIXED_GITEA} that lets ` +
    "every pod read the files of the server, including its tokens (CVE-2026-59774); " +
    `set image.tag: "${GITEA_IMAGE_TAG}" in values of the seed, ` +
    `or add secretRef to the GitRepository in ${source.origin.file}`
  );
}

function isAffected({ chart, values }: SeedRelease): boolean {
  if (chartName(chart) !== "gitea") return false;
  const image = dig(parseValues(values), "image");
  if (textAt(image, "fullOverride") !== "" || textAt(image, "digest") !== "") return false;
  const tag = textAt(image, "tag");
  if (tag !== "") return isExactSemver(tag) && isBefore(tag, FIXED_GITEA);
  return isExactSemver(chart.version) && !isBefore(LAST_AFFECTED_CHART, chart.version);
}

const isBefore = (version: string, other: string): boolean => compareVersions(version, other) < 0;
