/** The files in which Helm looks for a login and for the CA of a source. */
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { SeedChart } from "../../../../src/contract/gitops";
import { helmShowChartArgs } from "../../../../src/clients/helm/commands";
import { HelmRunner, writeHelmLogin } from "../../../../src/clients/helm/helm";
import { seedHelmCommand } from "../../../../src/provider/resources/seed/apply";
import { seedChart } from "../../../../src/provider/resources/seed/state";
import { inputs } from "../../../../src/contract/resources/seed";
import { contextOf } from "../../provider/context";

const LOGIN = { username: "ops", password: "a:b" };
const auth = Buffer.from("ops:a:b").toString("base64");

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-login-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

const written = (name: string): unknown => {
  const file = join(directory, name);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  return JSON.parse(readFileSync(file, "utf8"));
};

test.each([
  ["ghcr.io", "ghcr.io"],
  ["docker.io", "https://index.docker.io/v1/"],
  ["registry-1.docker.io", "https://index.docker.io/v1/"],
])("a registry: %s", (host, key) => {
  const chart: SeedChart = { kind: "oci", url: `oci://${host}/charts/a`, version: "1.0.0" };
  writeHelmLogin(directory, { ...LOGIN, chart });
  expect(written("registry/config.json")).toEqual({ auths: { [key]: { auth } } });
});

test.each([[true], [false]])("a repository, with passCredentials: %s", (passCredentials) => {
  const url = "https://charts.example.com";
  const chart: SeedChart = { kind: "repository", url, name: "a", version: "1.0.0" };
  writeHelmLogin(directory, { ...LOGIN, chart, ...(passCredentials && { passCredentials }) });
  expect(written("repositories.yaml")).toEqual({
    repositories: [{ name: "source", url, ...LOGIN, pass_credentials_all: passCredentials }],
  });
});

test("a private repository with its own CA", () => {
  const url = "https://charts.example.com";
  const chart: SeedChart = { kind: "repository", url, name: "a", version: "1.0.0", ca: "PEM" };
  writeHelmLogin(directory, { ...LOGIN, chart });
  expect(written("repositories.yaml")).toMatchObject({ repositories: [{ caFile: "ca.crt" }] });
});

test.each<SeedChart>([
  { kind: "repository", url: "https://charts.example.com", name: "a", version: "1.0.0", ca: "PEM" },
  { kind: "oci", url: "oci://ghcr.io/charts/a", version: "1.0.0", ca: "PEM" },
])("Helm finds the CA of the source: $kind", async (chart) => {
  const program = join(directory, "helm");
  const script = `#!/bin/sh
[ "$1" != version ] || echo v4.2.4
for word; do
  case $word in --ca-file=*) cat "\${word#*=}" ;; esac
done
`;
  writeFileSync(program, script, { mode: 0o755 });
  const names = { cluster: "c", releaseName: "a", namespace: "a", storageNamespace: "a" };
  const wanted = inputs.parse({ ...names, chart, values: "{}" });
  const args = helmShowChartArgs({ chart: seedChart(wanted) });
  const command = seedHelmCommand(contextOf("urn"), wanted, "reading", args);
  expect(await new HelmRunner(program).runAlone(contextOf("urn"), command)).toBe("PEM");
});
