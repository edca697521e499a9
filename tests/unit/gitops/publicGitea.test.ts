/** The warning of a public repository in a Gitea that reveals its files (CVE-2026-59774). */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TEMPLATE_SEEDS } from "../../../src/commands/setup/init/gitops/template";
import { configMap, kustomization, saidAbout, yamlOf } from "./layouts";

let directory: string;
beforeEach(() => (directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-gitea-"))));
afterEach(() => rmSync(directory, { recursive: true }));

async function warningsOf(version: string, values: object, login = {}): Promise<string[]> {
  const source = {
    apiVersion: "source.toolkit.fluxcd.io/v1",
    kind: "GitRepository",
    metadata: { name: "flux-system", namespace: "flux-system" },
    spec: { url: "http://gitea-http.git.svc/a/ops.git", ref: { branch: "main" }, ...login },
  };
  mkdirSync(join(directory, "cluster"), { recursive: true });
  writeFileSync(join(directory, "cluster", "map.yaml"), configMap("map"));
  const root = kustomization("flux-system", "./cluster");
  writeFileSync(join(directory, "start.yaml"), yamlOf(source, root));
  const chart = { ...TEMPLATE_SEEDS.gitea.chart, version };
  const releases = [{ chart, namespace: "git", releaseName: "gitea", values: { ...values } }];
  const { warnings, error } = await saidAbout(directory, {
    repository: { owner: "a", name: "ops" },
    flux: { manifests: "flux.yaml", bootstrap: ["start.yaml"] },
    seeds: [{ name: "gitea", helmReleases: [], releases, timeoutSeconds: 60 }],
  });
  expect(error).toBe("");
  return warnings;
}

test("each of its two remedies ends it", async () => {
  const warnings = await warningsOf("12.6.0", {});
  expect(warnings).toEqual([expect.stringMatching(/CVE-2026-59774.* secretRef .* start\.yaml$/)]);
  const tag = /image\.tag: "(.*?)"/.exec(warnings.join())?.[1];
  expect(await warningsOf("12.6.0", { image: { tag } })).toEqual([]);
  expect(await warningsOf("12.6.0", {}, { secretRef: { name: "login" } })).toEqual([]);
});

test("the Gitea that init writes is not affected", async () => {
  const { chart, values } = TEMPLATE_SEEDS.gitea;
  expect(await warningsOf(chart.version, values)).toEqual([]);
});

test.each([
  ["12.7.0", {}, 1],
  ["12.10.0", {}, 0],
  ["12.10.0", { tag: "1.27.0" }, 1],
  ["12.6.0", { tag: "1.27.1" }, 0],
  ["12.6.0", { tag: "1.9.0" }, 1],
  ["12.6.0", { fullOverride: "registry.example.org/gitea:own" }, 0],
])("the chart %s with the image %j gives %i", async (version, image, count) => {
  expect(await warningsOf(version, { image })).toHaveLength(count);
});
