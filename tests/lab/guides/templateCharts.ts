/** The lab's charts in place of the public ones that the template names. */
import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { labSource } from "../../../dev/lab/paths";
import { read } from "../../documents";
import { execute, start } from "../lab";
import type { Started } from "../lab";

const CHARTS_PORT = "18879";
export const OPERATOR = "198.18.0.1";
export const CHARTS = `http://${OPERATOR}:${CHARTS_PORT}`;
const PUBLIC_CHARTS = [
  ...["helm.cilium.io", "openebs.github.io/openebs", "charts.rook.io/release"],
  ...["ceph.github.io/ceph-csi-operator", "dl.gitea.com/charts"],
].map((place) => `https://${place}`);

/** Replaces the public repositories in all files below the directory. */
export function useLabCharts(directory: string): void {
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
  for (const { parentPath, name } of entries.filter((entry) => entry.isFile())) {
    const before = readFileSync(join(parentPath, name), "utf8");
    const text = PUBLIC_CHARTS.reduce((all, url) => all.replaceAll(url, CHARTS), before);
    if (text !== before) writeFileSync(join(parentPath, name), text);
  }
}

/** Packs the charts into a directory, with the versions that the template names. */
export async function serveCharts(charts: string): Promise<Started> {
  const pack = (name: string, ...options: string[]) =>
    execute("helm", "package", join(labSource, "gitops/charts", name), "-d", charts, ...options);
  const releases = ["cilium", "openebs", "rook-ceph"]
    .map((name) => read(`templates/site/gitops/infrastructure/${name}.yaml`))
    .join("");
  for (const [, name = "", version = ""] of releases.matchAll(/chart: (\S+).*?version: (\S+)/gs)) {
    await pack(name, "--version", version);
  }
  const readme = read("templates/site/gitops/README.md");
  const [, gitea = ""] = /name: gitea, version: "([^"]+)"/.exec(readme) ?? [];
  await pack("gitea", "--version", gitea);
  await execute("helm", "repo", "index", charts, "--url", CHARTS);
  const server = [
    process.execPath,
    join(labSource, "standIns", "chartRepository.mjs"),
    charts,
    CHARTS_PORT,
  ];
  const started = start(["exec", ...server, OPERATOR], "", 0);
  await started.printed(/serving/);
  return started;
}
