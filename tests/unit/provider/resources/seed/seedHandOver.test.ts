/** A seed and Flux, against an API in memory. tests/kube/handOver.test.ts has a real one. */
import { InitFailed, ProviderError } from "../../../../../src/base/errors";
import { ROOT_KUSTOMIZATION_PATH } from "../../../../../src/clients/flux/fluxObjects";
import { FakeSeeds, RECORDED, WANTED, bound, diff } from "./fakeSeeds";

const FLUXS = { ...RECORDED, owner: "flux", status: "handed over", adopted: true };

let seeds: FakeSeeds;
beforeEach(() => (seeds = new FakeSeeds()));

describe("the OSDs of a release that Flux has", () => {
  const PATH = "/apis/ceph.rook.io/v1/namespaces/apps/cephclusters/ceph";
  const gate = { cephCluster: { namespace: "apps", name: "ceph", osds: 1 } };
  const rook = { gate, timeoutSeconds: 1 };
  const addOsd = (): void => {
    const status = { conditions: [{ type: "Available", status: "True" }] };
    seeds.api.set("/apis/apps/v1/namespaces/apps/deployments/osd", { status });
  };
  beforeEach(() => {
    seeds.release("deployed");
    seeds.helmRelease();
    seeds.api.set(PATH, { status: { phase: "Ready" } });
  });

  test("are waited for by each run until they are up once", async () => {
    for (let run = 1; run <= 2; run++) {
      await expect(seeds.create(rook)).rejects.toThrow(/CephCluster apps\/ceph .*with 0 OSDs up/);
    }
    addOsd();
    const state = await seeds.create(rook);
    expect(state).toMatchObject({ owner: "flux", ready: true });
    // Later they are a matter of Flux.
    seeds.api.objects_.delete(PATH);
    expect(await seeds.read(state)).toEqual(state);
    expect(await seeds.update(state, rook)).toMatchObject({ ready: true });
  });

  test("are waited for after a run that failed before Flux had the release", async () => {
    const seen = (await seeds.read({ ...RECORDED, ready: false })) ?? {};
    expect(seen).toMatchObject({ owner: "flux", ready: false });
    expect(diff(seen)).toEqual(["ready"]);
    await expect(seeds.update(seen, rook)).rejects.toThrow(/with 0 OSDs up/);
    addOsd();
    expect(diff(await seeds.update(seen, rook))).toEqual([]);
  });
});

test("a blocked pool stops a new Ceph, and not the change of one that was ready", async () => {
  seeds.release("deployed");
  const rook = "/apis/ceph.rook.io/v1/namespaces/apps";
  const status = { conditions: [{ type: "Available", status: "True" }] };
  seeds.api.set("/apis/apps/v1/namespaces/apps/deployments/osd", { status });
  seeds.api.set(`${rook}/cephclusters/ceph`, { status: { phase: "Ready" } });
  seeds.api.set(`${rook}/cephblockpools/unused`, { status: { phase: "Failure" } });
  const gate = { workloads: false, cephCluster: { namespace: "apps", name: "ceph", osds: 1 } };
  const update = (ready: boolean) =>
    seeds.update({ ...RECORDED, ready }, { gate, timeoutSeconds: 1 });
  await expect(update(false)).rejects.toThrow("not all pools take writes");
  expect(await update(true)).toMatchObject({ ready: true });
});

test("a gate that was closed is waited for again, also after a refresh", async () => {
  seeds.release("deployed");
  const crds = ["x.example.com"];
  const gated = { gate: { crds }, timeoutSeconds: 1 };
  await expect(seeds.create(gated)).rejects.toMatchObject({ properties: { ready: false } });
  expect(diff((await seeds.read({ ...RECORDED, ready: false })) ?? {})).toEqual(["ready"]);
});

test("an upgrade that failed at its gate is waited for by the next run", async () => {
  seeds.release("deployed");
  seeds.helm = () => {
    seeds.release("deployed", "", 2, { a: 1 });
    return Promise.resolve("");
  };
  const changed = { values: '{"a":1}', gate: { crds: ["x.example.com"] }, timeoutSeconds: 1 };
  const error: unknown = await seeds.update(RECORDED, changed).catch((one: unknown) => one);
  if (!(error instanceof InitFailed)) throw new Error("the upgrade did not fail at its gate");
  expect(error.properties).toMatchObject({ status: "deployed", revision: 2, ready: false });
  const seen = (await seeds.read(error.properties)) ?? {};
  expect(diff(seen, { ...WANTED, ...changed })).toEqual(["ready"]);
});

test("workloads are recorded as they are before the gate", async () => {
  const deployment = "/apis/apps/v1/namespaces/apps/deployments/demo";
  const crd = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/x.example.com";
  seeds.release("deployed", "{ apiVersion: apps/v1, kind: Deployment, metadata: { name: demo } }");
  seeds.api.set(deployment, { metadata: { generation: 1 } });
  seeds.api.before = ({ path }) => {
    if (path !== crd) return;
    seeds.api.set(deployment, { metadata: { generation: 2 } });
    seeds.api.set(crd, { status: { conditions: [{ type: "Established", status: "True" }] } });
  };
  const gate = { workloads: false, crds: ["x.example.com"] };
  const state = await seeds.create({ owner: "pulumi", gate });
  expect(state).toMatchObject({ generations: { "Deployment apps/demo": 1 } });
});

const adopter = { namespace: "apps", name: "demo", source: "a.yaml:1" };

test("a preview names the workloads that the adoption restarts for their labels", async () => {
  const deployment = (name: string, labels: object): string => {
    const spec = { template: { metadata: { labels } } };
    return JSON.stringify({ apiVersion: "apps/v1", kind: "Deployment", metadata: { name }, spec });
  };
  const manifests = [
    deployment("a", { "helm.sh/chart": "demo-1.0.0" }),
    deployment("b", { "app.kubernetes.io/version": "1.0.0" }),
  ];
  seeds.helm = () => Promise.resolve(manifests.join("\n---\n"));
  const extending = { ...adopter, extendsVersion: true };
  await bound.create(seeds.pass(), { ...WANTED, adopter: extending }, true);
  expect(seeds.said.join()).toMatch(/restart at the adoption: Deployment apps\/a\n/);
});

describe("a new release in a cluster that Flux runs", () => {
  beforeEach(() => seeds.api.set(ROOT_KUSTOMIZATION_PATH, {}));

  test("is left to Flux, which installs it while the tree is pushed", async () => {
    const preview = await bound.create(seeds.pass(), { ...WANTED, adopter }, true);
    expect(seeds.said).toEqual([
      "demo belongs to Flux, and its HelmRelease is not in the cluster. Nothing is changed " +
        "here. Flux installs the release when the HelmRelease is pushed.",
    ]);
    const state = await seeds.create({ adopter });
    expect(state).toEqual(preview.properties);
    expect(state).toMatchObject({
      owner: "flux",
      writers: { "Helm release apps/demo": "nobody, until HelmRelease apps/demo exists" },
    });
    expect(diff((await seeds.read(state)) ?? {}, { ...WANTED, adopter })).toEqual([]);
  });

  test("is refused if the tree suspends it, and installed if the site states it", async () => {
    const suspended = { ...adopter, isSuspended: true };
    await expect(seeds.create({ adopter: suspended })).rejects.toThrow(/is suspended in a.yaml:1/);
    await expect(seeds.create()).rejects.toThrow("demo: Helm ran");
  });
});

describe("another namespace", () => {
  const moved = { namespace: "net", storageNamespace: "net" };

  test("is refused until the release is uninstalled in the old one", async () => {
    expect(bound.check({ ...WANTED, ...moved }, WANTED).faults).toEqual([]);
    seeds.release("deployed");
    await expect(seeds.update(RECORDED, moved)).rejects.toThrow(
      "apps/demo cannot move to the namespace net\n  Set the namespace apps again.",
    );
    // As after `helm uninstall --keep-history`.
    seeds.release("uninstalled");
    await expect(seeds.update(RECORDED, moved)).rejects.toThrow("demo: Helm ran");
    seeds.api.objects_.clear();
    await expect(seeds.update(RECORDED, moved)).rejects.toThrow("demo: Helm ran");
  });

  test("is a matter of Flux if it has the release", async () => {
    seeds.api.set(ROOT_KUSTOMIZATION_PATH, {});
    seeds.release("deployed");
    seeds.helmRelease();
    const wanted = { ...moved, adopter: { ...adopter, namespace: "net" } };
    const state = await seeds.update({ ...FLUXS, adopter }, wanted);
    expect(state).toMatchObject({ owner: "flux", namespace: "net" });
  });
});

describe("a release that the tree states in a way that Helm cannot install", () => {
  const faults = [
    "a.yaml:7 HelmRelease apps/demo: postRenderers",
    "b.yaml:1 HelmRelease apps/b: x",
  ];
  const chart = { kind: "path", path: "unread", name: "unread", version: "unread" };
  const wanted = { adopter: { ...adopter, faults }, chart };

  test("is refused with all faults until Flux has it", async () => {
    await expect(seeds.create(wanted)).rejects.toThrow(`cannot be seeded:\n${faults.join("\n")}`);
    seeds.release("deployed");
    await expect(seeds.update(RECORDED, wanted)).rejects.toThrow("cannot be seeded");
  });

  test("is a matter of Flux later, without a diff", async () => {
    seeds.release("deployed");
    seeds.helmRelease();
    const seen = (await seeds.read({ ...FLUXS, adopter })) ?? {};
    expect(diff(seen, { ...WANTED, ...wanted })).toEqual([]);
    expect(await seeds.update(RECORDED, wanted)).toMatchObject({ owner: "flux" });
  });

  test("is left to Flux in a cluster that Flux runs", async () => {
    seeds.api.set(ROOT_KUSTOMIZATION_PATH, {});
    expect(await seeds.create(wanted)).toMatchObject({ owner: "flux" });
  });
});

describe("a release that is gone with its HelmRelease", () => {
  test("was removed by Flux, and is not installed again", async () => {
    seeds.api.set(ROOT_KUSTOMIZATION_PATH, {});
    const seen = (await seeds.read({ ...FLUXS, adopter })) ?? {};
    expect(seen).toMatchObject({
      owner: "flux",
      writers: { "Helm release apps/demo": "nobody, until HelmRelease apps/demo exists" },
    });
    expect(diff(seen, { ...WANTED, adopter })).toEqual([]);
    const changed = await seeds.update(seen, { adopter, values: '{"a":1}' });
    expect(changed).toMatchObject({ owner: "flux" });
    expect(seeds.said.join()).toContain(
      "Flux installs the release when the HelmRelease is pushed.",
    );
  });

  test("is absent in a cluster that Flux does not run, and if it was Pulumi's", async () => {
    expect(await seeds.read(FLUXS)).toBeUndefined();
    seeds.api.set(ROOT_KUSTOMIZATION_PATH, {});
    expect(await seeds.read(RECORDED)).toBeUndefined();
    // The site states its chart now.
    expect(await seeds.read(FLUXS)).toBeUndefined();
  });
});

test("Helm has the fields of a release while it runs, and then Flux", async () => {
  const manifest = "{ apiVersion: v1, kind: ConfigMap, metadata: { name: demo } }";
  const [configMaps, path] = ["configmaps", "/metadata/managedFields/0/manager"];
  const resources = [{ name: configMaps, kind: "ConfigMap", namespaced: true }];
  seeds.api.set("/api/v1", { resources });
  seeds.api.set(`/api/v1/namespaces/apps/${configMaps}/demo`, {});
  const given = (from: string, to: string): object[] => [
    { op: "test", path, value: from },
    { op: "replace", path, value: to },
  ];
  const toHelm = given("helm-controller", "helm");
  seeds.release("failed", manifest);
  seeds.helm = () => {
    expect(seeds.api.bodies).toEqual([toHelm]);
    seeds.release("deployed", manifest);
    return Promise.resolve("");
  };
  const gate = { workloads: false };
  await seeds.update(RECORDED, { gate });
  expect(seeds.api.bodies).toEqual([toHelm, given("helm", "helm-controller")]);
  seeds.api.bodies.length = 0;
  await seeds.update({ ...RECORDED, status: "changed" }, { gate, owner: "pulumi" });
  expect(seeds.api.bodies).toEqual([]);
});

describe("a failure of Helm", () => {
  test("is none if Flux has taken the release meanwhile", async () => {
    seeds.helm = () => {
      seeds.helmRelease();
      return Promise.reject(new ProviderError("operation", "demo: the name is in use"));
    };
    expect(await seeds.create()).toMatchObject({ owner: "flux", status: "handed over" });
    expect(seeds.said).toContain(
      "warning: demo: the name is in use\nIts HelmRelease exists now: it is left to Flux.",
    );
  });

  test("is told otherwise, and for a release that stays with Pulumi", async () => {
    await expect(seeds.create()).rejects.toThrow("demo: Helm ran");
    seeds.helm = () => {
      seeds.helmRelease();
      return Promise.reject(new ProviderError("operation", "demo: the name is in use"));
    };
    await expect(seeds.create({ owner: "pulumi" })).rejects.toThrow("demo: the name is in use");
  });
});

test("a record that cannot be read is an error, and Helm installs nothing", async () => {
  const name = "sh.helm.release.v1.demo.v1";
  const labels = { name: "demo", owner: "helm", version: "1" };
  const data = { release: "AAAA" };
  const metadata = { name, namespace: "apps", labels };
  seeds.api.set(`/api/v1/namespaces/apps/secrets/${name}`, { metadata, data });
  await expect(seeds.create()).rejects.toThrow(
    `the Secret apps/${name} cannot be read as a Helm record`,
  );
});

test("a HelmRelease for another cluster does not own a release of this one", async () => {
  seeds.release("deployed");
  seeds.helmRelease({}, { kubeConfig: { secretRef: { name: "elsewhere" } } });
  expect(await seeds.read(RECORDED)).toMatchObject({ owner: "pulumi", status: "deployed" });
});

test("a release that Flux has, and that is pending, is shown", async () => {
  seeds.release("pending-install");
  seeds.helmRelease({}, { suspend: true });
  expect((await seeds.read(RECORDED))?.["writers"]).toMatchObject({
    "Helm release apps/demo":
      "helm-controller: HelmRelease apps/demo (suspended); the release is pending-install",
  });
});

test("workloads that the adoption restarted are named once", async () => {
  seeds.release("deployed");
  const made = { name: "demo", namespace: "apps", version: 2, status: "deployed" };
  seeds.helmRelease({ history: [made] });
  seeds.api.set("/apis/apps/v1/namespaces/apps/deployments/demo", { metadata: { generation: 2 } });
  const recorded = { ...RECORDED, generations: { "Deployment apps/demo": 1 } };
  const state = (await seeds.read(recorded)) ?? {};
  const warning = "warning: Flux has adopted demo, and restarted the pods of Deployment apps/demo";
  expect(seeds.said).toEqual([warning]);
  await seeds.read(state);
  expect(seeds.said).toEqual([warning]);
});

test("a workload that a hook of the chart deleted during the adoption is named", async () => {
  seeds.release("deployed");
  const made = { name: "demo", namespace: "apps", version: 2, status: "deployed" };
  seeds.helmRelease({ history: [made] });
  const metadata = { generation: 1, uid: "second" };
  seeds.api.set("/apis/apps/v1/namespaces/apps/deployments/demo", { metadata });
  const name = "Deployment apps/demo";
  const recorded = { ...RECORDED, generations: { [name]: 1 } };
  expect(await seeds.read({ ...recorded, uids: { [name]: "first" } })).toMatchObject({
    restarted: [name],
  });
  expect(await seeds.read({ ...recorded, uids: { [name]: "second" } })).toMatchObject({
    restarted: [],
  });
  // States of older versions.
  expect(await seeds.read(recorded)).toMatchObject({ adopted: true, restarted: [] });
});

test("after a failed run, the records prove which workloads the adoption restarted", async () => {
  const object = { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "demo" } };
  const manifest = (template: string): string => JSON.stringify({ ...object, spec: { template } });
  seeds.release("deployed", manifest("old"), 2);
  const failed = { ...RECORDED, generations: { "Deployment apps/demo": 1 } };
  const state = (await seeds.read(failed)) ?? {};
  seeds.release("deployed", manifest("new"), 3);
  const made = { name: "demo", namespace: "apps", version: 3, status: "deployed" };
  seeds.helmRelease({ history: [made] });
  expect(await seeds.read(state)).toMatchObject({
    adopted: true,
    restarted: ["Deployment apps/demo"],
  });
});
