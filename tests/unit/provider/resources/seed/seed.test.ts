/** What a seed decides: its steps, its faults, and which changes are none. */
import { clusterConfigSchema } from "../../../../../src/contract/resources/config";
import { parseKubeObject } from "../../../../../src/clients/kube/objectClient";
import { HelmRunner } from "../../../../../src/clients/helm/helm";
import { encodeRelease, parseHelmRecord } from "../../../../../src/clients/helm/release";
import { ProviderError } from "../../../../../src/base/errors";
import {
  explainSeedChange,
  rookUpgradeSteps,
} from "../../../../../src/provider/resources/seed/report";
import { seedReadinessGates } from "../../../../../src/provider/resources/seed/apply";
import { workloadsOfRelease } from "../../../../../src/provider/resources/seed/look";
import {
  checkSeedInputs,
  findSeedHelmRelease,
  seedReleaseStatus,
  nextHelmStep,
} from "../../../../../src/provider/resources/seed/state";
import { inputs } from "../../../../../src/contract/resources/seed";
import type { Inputs } from "../../../../../src/provider/resources/seed/state";
import { helmSeedResource } from "../../../../../src/provider/resources/seed";
import { toPropertyMap } from "../../../../../src/base/wire";
import { withPulumiLifecycle } from "../../../../../src/provider/lifecycle/lifecycle";
import { contextOf } from "../../context";
import { nodesExpectedDown } from "../../../../../src/provider/resources/member/view";

const REPOSITORY = { kind: "repository", url: "https://x", name: "demo", version: "1.0.0" };

function wanted(more: object = {}): Inputs {
  return inputs.parse({
    cluster: "production",
    releaseName: "demo",
    namespace: "apps",
    storageNamespace: "apps",
    chart: REPOSITORY,
    values: "{}",
    ...more,
  });
}

const MANIFEST = `
apiVersion: apps/v1
kind: Deployment
metadata: { name: demo }
spec: {}
`;

function release(status: string, version = "1.0.0") {
  const chart = { metadata: { name: "demo", version } };
  const record = { info: { status }, chart, config: {}, manifest: MANIFEST };
  const labels = { name: "demo", version: "3" };
  const found = parseHelmRecord(
    parseKubeObject({
      metadata: { namespace: "apps", labels },
      data: { release: encodeRelease(record) },
    }),
  );
  if (found === undefined) throw new Error("no release");
  return found;
}

test.each([
  ["deployed", "1.0.0", "nothing", "deployed"],
  ["deployed", "0.9.0", "upgrade", "changed"],
  ["failed", "1.0.0", "upgrade", "failed"],
  ["pending-install", "1.0.0", "unlock", "pending"],
  ["pending-upgrade", "1.0.0", "unlock", "pending"],
  ["pending-rollback", "1.0.0", "unlock", "pending"],
  ["uninstalling", "1.0.0", "unlock", "pending"],
  ["uninstalled", "1.0.0", "install again", "uninstalled"],
])("a release that is %s with chart %s: %s", (status, version, step, verdict) => {
  const found = release(status, version);
  expect(nextHelmStep(wanted(), found)).toBe(step);
  expect(seedReleaseStatus(wanted(), found)).toBe(verdict);
});

test("Cilium is as wanted with and without the value that disables its check for CRDs", () => {
  const monitored = (more = {}) => ({ prometheus: { serviceMonitor: { enabled: true, ...more } } });
  const chart = { name: "cilium", version: "1.0.0" };
  const values = JSON.stringify(monitored());
  const cilium = wanted({ chart: { ...REPOSITORY, ...chart }, values });
  const steps = [{}, { trustCRDsExist: true }, { enabled: false }].map((more) =>
    nextHelmStep(cilium, { ...release("deployed"), chart, values: monitored(more) }),
  );
  expect(steps).toEqual(["nothing", "nothing", "upgrade"]);
});

test.each([
  ["rook-ceph", "v1.19.4", "v1.20.0", ["v1.19.5"]],
  ["rook-ceph", "v1.19.10", "v1.20.6", []],
  ["rook-ceph", "v1.19.2", "v1.19.4", []],
  ["rook-ceph-cluster", "v1.17.3", "1.20.6", ["v1.18.0", "v1.19.5"]],
  ["demo", "1.19.0", "1.20.0", []],
])("an upgrade of %s from %s to %s needs %j first", (name, version, to, expected) => {
  expect(rookUpgradeSteps({ name, version }, to)).toEqual(expected);
});

test("an absent release is installed", () => {
  expect(nextHelmStep(wanted(), undefined)).toBe("install");
});

test.each([
  [{ chart: { kind: "repository", version: "1" } }, ["chart.url", "chart.name"]],
  [{ chart: { kind: "oci", version: "1" } }, ["chart.url"]],
  [{ chart: { kind: "path", name: "demo", version: "1" } }, ["chart.path"]],
  [{ chart: { ...REPOSITORY, url: "file:///x" } }, ["chart.url"]],
  [{ chart: { ...REPOSITORY, name: "--post-renderer=x" } }, ["chart"]],
  [{ values: "[]" }, ["values"]],
  [{ values: "no JSON" }, ["values"]],
  [{ storageNamespace: "flux-system" }, ["storageNamespace"]],
  [{}, []],
])("inputs %j have faults in %j", (more, properties) => {
  expect(checkSeedInputs(wanted(more)).map(({ property }) => property)).toEqual(properties);
});

test("a name that Helm refuses is a fault", () => {
  expect(inputs.safeParse({ ...wanted(), releaseName: "x".repeat(54) }).success).toBe(false);
});

test("the HelmRelease of a seed is its adopter, or one of the same release", () => {
  const names = { releaseName: "demo", storageNamespace: "apps" };
  const base = { ...names, isSuspended: false, revisions: [], writer: "others" };
  const same = { ...base, namespace: "flux-system", name: "other" };
  const adopter = { ...base, namespace: "apps", name: "demo", releaseName: "apps-demo" };
  const elsewhere = { ...same, storageNamespace: "flux-system" };
  const named = wanted({ adopter: { namespace: "apps", name: "demo", source: "a:1" } });
  expect(findSeedHelmRelease(wanted(), { helmReleases: [elsewhere, same] })).toBe(same);
  expect(findSeedHelmRelease(named, { helmReleases: [adopter] })).toBe(adopter);
  expect(findSeedHelmRelease(wanted(), { helmReleases: [adopter, elsewhere] })).toBeUndefined();
});

test("a gate has what the site asks for, and the workloads of the release", async () => {
  const made = await workloadsOfRelease(release("deployed"), wanted());
  const gate = {
    nodes: true,
    crds: ["x.example.com"],
    defaultStorageClass: true,
    cephCluster: { namespace: "rook-ceph", name: "rook-ceph", osds: 3 },
  };
  const names = (more: object): string[] =>
    seedReadinessGates(wanted({ gate: more }).gate, made).map(({ what }) => what);
  expect(names({})).toEqual(["Deployment apps/demo is ready"]);
  expect(names({ ...gate, workloads: false })).toEqual([
    "CRD x.example.com is established",
    "all nodes are Ready",
    "there is a default StorageClass",
    "CephCluster rook-ceph/rook-ceph is Ready with 3 OSDs",
    "the CSI drivers of Ceph are ready",
  ]);
});

test("a gate does not wait for nodes on a hypervisor in maintenance", () => {
  const context = contextOf("urn", {}, true);
  const worker = { host: "h", address: "192.0.2.32", role: "worker", hostName: "worker-1" };
  const members = {
    kc1: { ...worker, role: "controller", hostName: "controller-1" },
    kw1: worker,
    kw2: { ...worker, host: "open", hostName: "worker-2" },
    kw3: { ...worker, host: "open", hostName: "worker-3", running: false },
  };
  const config = clusterConfigSchema.parse({ name: "production", members, drain: {} });
  Object.assign(context.pool, { releases: () => ({ cluster: { config } }) });
  expect([...nodesExpectedDown(context)]).toEqual(["worker-1", "worker-3"]);
});

test("a preview says where the volume is, and what Flux does to the version", async () => {
  const context = contextOf("urn");
  const away = () => Promise.reject(new ProviderError("unreachable", "production: no answer"));
  const pods = "{ template: { metadata: { labels: { helm.sh/chart: demo-1.0.0 } } } }";
  const helm = { runAlone: () => Promise.resolve(MANIFEST.replace("{}", pods)) };
  Object.assign(context.pool, { releases: () => ({ observe: away, helm, foreseen: new Map() }) });
  const said = (more: object): Promise<string | undefined> =>
    explainSeedChange(context, wanted(more), undefined);
  const values = JSON.stringify({ nodeSelector: { "kubernetes.io/hostname": "worker-1" } });
  expect(await said({ owner: "pulumi", values })).toMatch(
    /\n {2}its volume is on the node worker-1/,
  );
  const adopter = { namespace: "apps", name: "demo", source: "a:1", extendsVersion: true };
  expect(await said({ adopter, values })).toMatch(
    /missing\n {2}Flux extends the version of the chart.*: Deployment apps\/demo$/,
  );
  const ranged = { ...REPOSITORY, version: "1.x" };
  expect(await said({ chart: ranged, adopter: { ...adopter, extendsVersion: false } })).toMatch(
    /^chart demo 1\.x will .*\n {2}its version is a range: Flux may install a newer version/,
  );
  expect(await said({})).toMatch(/missing$/);
});

test("a preview without a cluster refuses another Helm, unless Flux has the release", async () => {
  const context = contextOf("urn");
  const away = () => Promise.reject(new ProviderError("unreachable", "production: no answer"));
  const helm = new HelmRunner("/nonexistent/helm");
  Object.assign(context.pool, { releases: () => ({ observe: away, helm }) });
  await expect(explainSeedChange(context, wanted(), undefined)).rejects.toThrow(
    /Install Helm 4 on this/,
  );
  const status = { owner: "flux", status: "handed over", revision: 1 } as const;
  const adopted = { generations: {}, uids: {}, adopted: true, restarted: [] };
  const fluxs = { ...status, ...adopted, ready: true, writers: {} };
  expect(await explainSeedChange(context, wanted(), fluxs)).toMatch(/if it is missing/);
});

describe("a HelmRelease that the tree suspends", () => {
  const adopter = { namespace: "apps", name: "demo", source: "apps.yaml:7", isSuspended: true };
  const manager = { ...adopter, releaseName: "demo", storageNamespace: "apps", revisions: [] };
  const refusal = (helmReleases: object[]): Promise<void> => {
    const context = contextOf("urn");
    const seen = { made: new Map(), helmReleases };
    const none = () => Promise.resolve(undefined);
    const cluster = { objects: () => ({ get: none, list: () => Promise.resolve([]) }) };
    const releases = { observe: () => Promise.resolve(seen), find: none, cluster };
    Object.assign(context.pool, { releases: () => releases });
    const inputs = wanted({ adopter });
    return Promise.resolve(
      helmSeedResource.refuse?.(context, inputs, undefined, undefined, undefined),
    );
  };

  test("is refused before the hand-over, and not after it", async () => {
    await expect(refusal([])).rejects.toThrow(
      /demo: HelmRelease apps\/demo is suspended in apps.yaml:7, .*\n.*Remove suspend until/,
    );
    await expect(refusal([{ ...manager, writer: "others" }])).resolves.toBeUndefined();
  });
});

describe("a change", () => {
  const bound = withPulumiLifecycle(helmSeedResource);
  const pulumis = {
    owner: "pulumi",
    status: "deployed",
    revision: 1,
    generations: {},
    uids: {},
  } as const;
  const mine = { ...pulumis, adopted: false, restarted: [], writers: {} };
  const flux = { ...mine, owner: "flux", status: "handed over" } as const;
  const base = { ...bound.check(toPropertyMap(wanted()), undefined).inputs };
  const adopter = { namespace: "apps", name: "demo", source: "apps.yaml:7" };
  const newer = { ...base, chart: { ...REPOSITORY, version: "2.0.0" } };
  const paths = (state: object, before: typeof base, after: typeof base): string[] => [
    ...bound.diff({ ...before, ...state }, before, after, []).keys(),
  ];

  test("of the chart counts until Flux has the release", () => {
    expect(paths(mine, base, newer)).toEqual(["chart.version"]);
    const adopted = [
      { ...base, adopter },
      { ...newer, adopter: { ...adopter, source: "apps.yaml:9" } },
    ] as const;
    expect(paths(mine, ...adopted)).toContain("chart.version");
    expect(paths(flux, ...adopted)).toEqual([]);
  });

  test("of what the site states counts also then, so that it is answered", () => {
    expect(paths(flux, base, newer)).toEqual(["chart.version"]);
  });

  test("of limits, gates and lines in the tree is none", () => {
    const moved = { ...adopter, source: "other.yaml:1" };
    const after = { ...base, timeoutSeconds: 7, adopter: moved };
    expect(paths(mine, { ...base, adopter }, after)).toEqual([]);
  });

  test.each([
    ["deployed", []],
    ["handed over", []],
    ["changed", ["status"]],
    ["pending", ["status"]],
    ["failed", ["status"]],
  ])("by somebody else: %s", (status, expected) => {
    expect(paths({ ...mine, status }, base, base)).toEqual(expected);
  });
});
