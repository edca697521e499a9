/** `validate` and the preview name the steps of the template's README that were left out. */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { readSiteGitOps } from "../../../../components/gitops/siteGitOps";
import { log } from "../../../../components/sdk/pulumi";
import { checkout } from "../../../../dev/lab/paths";
import { loadSiteWithWarnings } from "../../../../src/site/load";
import { copyCase } from "../../../fixtures/gitops-cases/cases";
import { place, run, useStandIns } from "../../cli/standIns";

useStandIns();

let site: string;
const validate = () => run("-s", "prod", "validate", "--no-flake", "--site", site);
beforeEach(() => {
  writeFileSync(place("Pulumi.yaml"), "name: site\n");
  rmSync(place("case"), { recursive: true, force: true });
  site = copyCase({ name: "flux-instance-chart" }, place("case"));
  rmSync(place("case/tree/prod"), { recursive: true });
  mkdirSync(place("case/tree/prod"));
  writeFileSync(place("case/tree/prod/README.md"), "");
});

afterEach(() => jest.restoreAllMocks());

/** The warnings of the program. `outputs`: the resources of its last run. */
async function preview(outputs = {}): Promise<string> {
  const mocks = { newResource: () => ({ id: "x", state: {} }), call: () => ({ outputs }) };
  await pulumi.runtime.setMocks(mocks, "site", "prod", true);
  pulumi.runtime.setAllConfig({ "site:giteaPassword": "12345678" });
  const warn = jest.spyOn(log, "warn").mockResolvedValue().mockClear();
  const { model } = loadSiteWithWarnings(site);
  if (model.gitOps === undefined) throw new Error("the case has no gitops");
  const gitOps = { ...model.gitOps };
  delete gitOps.repository;
  await readSiteGitOps(gitOps, model, site);
  return warn.mock.calls.map(([text]) => text).join("\n");
}

const EMPTY = /flux.yaml is empty.* flux install --export/;

test.each(["", "---\r\n# Flux\r\n"])("the manifests %j are refused until written", async (text) => {
  const file = place("case/tree/flux.yaml");
  const exported = readFileSync(file);
  writeFileSync(file, text);
  const { failure } = await validate();
  expect(failure).toMatchObject({ exitCode: 5 });
  expect(String(failure)).toMatch(EMPTY);
  await expect(preview()).rejects.toThrow(EMPTY);
  writeFileSync(file, exported);
  expect((await validate()).code).toBe(0);
  expect(await preview()).not.toMatch(EMPTY);
});

test("empty manifests get only a warning once Flux runs", async () => {
  writeFileSync(place("case/tree/flux.yaml"), "");
  const writers = { "Deployment flux-system/source-controller": "kustomize-controller: a/b" };
  writeFileSync(place("outputs"), JSON.stringify({ ownership: writers }));
  const { code, out } = await validate();
  expect(code).toBe(0);
  expect(out).toMatch(EMPTY);
  const flux = { type: "microvm:index:FluxControllers", outputs: { writers } };
  expect(await preview({ flux })).toMatch(EMPTY);
});

test("Gitea's password is named until it is set", async () => {
  expect((await validate()).out).toMatch(
    /warning: .* config set --stack=prod --secret giteaPassword/,
  );
  writeFileSync(place("config"), JSON.stringify({ "site:giteaPassword": { value: "12345678" } }));
  expect((await validate()).out).not.toContain("giteaPassword");
});

test("the example key is named until it is replaced", async () => {
  const file = place("case/tree/.sops.yaml");
  cpSync(join(checkout, "templates/site/gitops/.sops.yaml"), file);
  expect((await validate()).out).toContain(`warning: ${file}:5 has the example key`);
  expect(await preview()).toContain(`${file}:5 has the example key`);
  writeFileSync(file, `creation_rules: [{ age: age1${"x".repeat(58)} }]\n`);
  expect((await validate()).out).not.toContain("example key of the template");
  expect(await preview()).not.toContain("example key");
});

test.each(["values", "releases[0].values"])("a new Ceph without a worker: %s", async (key) => {
  const text = readFileSync(site, "utf8").replace(
    "vms:\n",
    "$&  nas: { hypervisor: hv1, profile: all, ip: 192.0.2.41 }\n",
  );
  const chart = { repository: "https://charts", name: "rook-ceph-cluster", version: "1.0.0" };
  const storage = { useAllNodes: false, nodes: [{ name: "nas", devices: [{ name: "sdb" }] }] };
  const release = { chart, values: { cephClusterSpec: { storage } } };
  const seed = key === "values" ? release : { releases: [release] };
  const line = `    rookCeph: ${JSON.stringify(seed)}`;
  writeFileSync(site, `${text}${line}\n`);
  writeFileSync(place("outputs"), '{"deployment":{}}');
  const fault =
    `.yaml:${text.split("\n").length}:${line.indexOf('{"name":"nas"') + 1} ` +
    `gitops.seeds.rookCeph.${key}.cephClusterSpec.storage.nodes[0]: nas has no role`;
  expect(String((await validate()).failure)).toMatch(fault);
  await expect(preview()).rejects.toThrow(fault);

  const writers = { "Helm release rook-ceph/rook-ceph-cluster": "pulumi" };
  writeFileSync(place("outputs"), JSON.stringify({ ownership: writers }));
  expect((await validate()).code).toBe(0);
  expect(await preview({ rook: { type: "microvm:index:Seed", outputs: { writers } } })).toMatch(
    fault,
  );
});

test("a Secret that is neither encrypted nor listed is named, without its value", async () => {
  cpSync(join(checkout, "templates/site/gitops/.sops.yaml"), place("case/tree/.sops.yaml"));
  writeFileSync(place("case/tree/prod/kustomization.yaml"), "resources: []\n");
  const secret = "apiVersion: v1\nkind: Secret\nmetadata: { name: db }\nstringData: { a: canary }";
  writeFileSync(place("case/tree/prod/db.sops.yaml"), secret);
  const { out } = await validate();
  expect(out).toContain("kustomization.yaml does not list db.sops.yaml");
  for (const text of [out, await preview()]) {
    expect(text).toContain("sops --encrypt --in-place prod/db.sops.yaml");
    expect(text).not.toContain("canary");
  }
});
