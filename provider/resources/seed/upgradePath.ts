/** Upgrades that a chart does not support in one step. Pure. */
import { plainVersion } from "../../../clients/helm/release";

const CHARTS = ["rook-ceph", "rook-ceph-cluster"];
/** Minor version of Rook -> its first patch that can be upgraded (Upgrade/rook-upgrade.md). */
const LEAST_PATCH: Readonly<Record<number, number>> = { 19: 5 };

/** The versions to install before `to`, in order. */
export function versionsBetween(from: { name: string; version: string }, to: string): string[] {
  const [old, wanted] = [from.version, to].map((one) => /^1\.(\d+)\.(\d+)/.exec(plainVersion(one)));
  if (!CHARTS.includes(from.name) || !old || !wanted) return [];
  const [first, patch] = [Number(old[1]), Number(old[2])];
  const versions: string[] = [];
  for (let minor = first; minor < Number(wanted[1]); minor++) {
    const least = LEAST_PATCH[minor] ?? 0;
    if (minor > first || patch < least) versions.push(`v1.${minor}.${least}`);
  }
  return versions;
}
