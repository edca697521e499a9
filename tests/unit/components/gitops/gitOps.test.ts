/** What a site with add-ons registers in its cluster: inputs, options and order. */
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import type { RegisterResourceRequest } from "@pulumi/pulumi/proto/resource_pb";
import { MockMonitor } from "@pulumi/pulumi/runtime/mocks";
import { CHECKOUT_SPECIFIC_INPUTS } from "../../../../src/contract/checkouts";
import { pulumiOwnedKeys } from "../../../../src/gitops/conflicts";
import { kubeKey, objectLabel } from "../../../../src/gitops/tree/objects";
import { parseWorkloadTitle } from "../../../../src/clients/helm/manifests";
import { inputs as seedInputs } from "../../../../src/contract/resources/seed";
import { seedReadinessGates } from "../../../../src/provider/resources/seed/apply";
import { rookValuesForK0s } from "../../../../src/gitops/releases/k0sValues";
import { dig, isJsonMap, helmMerge } from "../../../../src/gitops/tree/json";
import type { SiteGitOps } from "../../../../components/gitops/gitOps";
import { releasesWith, stateOf } from "../../../releases";
import { parseSite } from "../../../siteFiles";
import { propertiesOf, registerSite, until } from "../registrations";
import type { Answer } from "../registrations";
import { knownOutput } from "../../../../components/sdk/registration";

const KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q";
const SITE_TEXT = `
flake: path:/flake
cluster: { name: production, k0sVersion: "1.36", api: { endpoint: 192.0.2.20 } }
hypervisors:
  hv1: { address: 192.0.2.11, ssh: { hostKey: ${KEY} }, nic: eno1, hostIp: 192.0.2.11/24 }
vms:
  kc1: { hypervisor: hv1, role: controller, vcpu: 1, memory: 1GiB, ip: 192.0.2.31,
         mac: "02:00:00:00:00:31", volumes: { var: { size: 1GiB, mountPoint: /var } } }
  kw1: { hypervisor: hv1, role: worker, hostName: worker-1, vcpu: 1, memory: 1GiB,
         ip: 192.0.2.32, mac: "02:00:00:00:00:32",
         volumes: { var: { size: 1GiB, mountPoint: /var } } }
`;
const SITE = parseSite(SITE_TEXT, "/site.yaml");
const MANIFESTS = "# Flux\n";
const COMMIT = "a".repeat(40);
const CANARY = "hunter2-gitops";

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-gitops-"));
  writeFileSync(join(directory, "gotk.yaml"), MANIFESTS);
});
afterEach(async () => {
  await pulumi.runtime.disconnect();
  rmSync(directory, { recursive: true });
});

const release = (name: string, namespace: string, adopter = true, values: object = {}) => ({
  isSecret: false,
  release: {
    releaseName: name,
    namespace,
    storageNamespace: namespace,
    chart: { kind: "repository" as const, url: "https://charts", name, version: "1.0.0" },
    values: JSON.stringify({ stated: true, ...values }),
    ...(adopter && { adopter: { namespace, name, source: `${name}.yaml:1` } }),
  },
});

const cilium = release("cilium", "kube-system");
const login = { username: "ops", password: `${CANARY}-login` };
const PRIVATE_CILIUM = { ...cilium, release: { ...cilium.release, login } };

const OWN_GITEA = {
  fullnameOverride: "git",
  service: { http: { type: "LoadBalancer", port: 80 } },
  gitea: { config: { service: { NO_REPLY_ADDRESS: "example.org" } } },
};

const gitOps = (): SiteGitOps => ({
  seeds: [
    { name: "cilium", releases: [PRIVATE_CILIUM], timeoutSeconds: 900 },
    { name: "openebs", releases: [release("openebs", "openebs", false)], timeoutSeconds: 900 },
    {
      name: "rookCeph",
      releases: [
        release("rook-ceph", "rook-ceph"),
        release("rook-ceph-cluster", "rook-ceph", true, { clusterName: "ceph" }),
      ],
      timeoutSeconds: 900,
      osds: 3,
    },
    {
      name: "gitea",
      releases: [release("gitea", "gitea", false, OWN_GITEA)],
      timeoutSeconds: 900,
      node: "kw1",
    },
  ],
  tree: {
    directory,
    path: "gitops/clusters/prod",
    branch: "main",
    repository: "platform/cluster",
    commit: COMMIT,
    content: "b".repeat(40),
    faults: [],
    notApplied: ["/api/v1/namespaces/flux-system"],
  },
  settings: { REGION: "eu" },
  manifests: "gotk.yaml",
  secrets: {
    ageKey: pulumi.secret(`${CANARY}-age`),
    giteaPassword: pulumi.secret(`${CANARY}-gitea`),
    clusterSecrets: pulumi.secret<Record<string, string>>({ TOKEN: `${CANARY}-token` }),
  },
});

const nameOf = (one: RegisterResourceRequest): string => `${shortType(one)} ${one.getName()}`;
const shortType = (one: RegisterResourceRequest): string => one.getType().split(":").pop() ?? "";
const inputsOf = (one: RegisterResourceRequest | undefined): Record<string, unknown> =>
  propertiesOf(one?.getObject()?.toJavaScript() ?? {});

interface Registered {
  requests: RegisterResourceRequest[];
  names: () => string[];
  find: (name: string) => RegisterResourceRequest | undefined;
}

async function registered(
  answer?: Answer,
  preview = false,
  read: () => SiteGitOps = gitOps,
  site = SITE,
): Promise<Registered> {
  const { requests } = await registerSite(site, answer, preview, undefined, read);
  const names = (): string[] => requests.map(nameOf);
  const find = (name: string) => requests.find((one) => nameOf(one) === name);
  return { requests, names, find };
}

/** All of the site is registered. */
async function complete(answer?: Answer, preview?: boolean): Promise<Registered> {
  const all = await registered(answer, preview);
  await until(() => all.names().includes("FluxHandOver flux"));
  return all;
}

test("a component is complete only after its last resource", async () => {
  const outputs = jest.spyOn(MockMonitor.prototype, "registerResourceOutputs");
  const completed = () => JSON.stringify(outputs.mock.calls).match(/:(Cilium|Gitea|Flux)::/g) ?? [];
  const before = new Map<string, number>();
  await complete((_, name) => void before.set(name, completed().length));
  await until(() => completed().length === 3);
  outputs.mockRestore();
  const lastResources = ["cilium-cilium", "gitea-gitea", "flux"];
  expect(lastResources.map((name) => before.get(name))).toEqual([0, 1, 2]);
});

test("the push gets the renames of PVCs, and Flux gets new variables only after it", async () => {
  const origin = { from: "shop/data", by: "Namespace store", was: "Namespace shop" };
  const state = { step: "bring", isCopied: false, isOpen: false } as const;
  const renames = [{ claim: "store/data", volume: "pvc-1", ...origin, ...state }];
  const read = (): SiteGitOps => ({
    ...gitOps(),
    forecaster: (_parent, _ca, _after, onRenames) => Promise.resolve(onRenames?.(renames)),
  });
  const { names, find } = await registered(undefined, false, read);
  await until(() => names().includes("FluxHandOver flux"));
  expect(inputsOf(find("GitSeed gitops"))["renames"]).toEqual(renames);
  expect(inputsOf(find("FluxHandOver flux"))["renames"]).toEqual(renames);
  expect(find("ConfigMap cluster-settings")?.getDependenciesList().join()).toContain("GitSeed");
});

test("the API has a secret digest of each value that only the plugin applies", async () => {
  const { digests } = inputsOf((await complete()).find("ClusterApi gitops"));
  const { value, ...signature } = propertiesOf(digests);
  expect(Object.keys(signature)).toEqual([pulumi.runtime.specialSigKey]);
  const names = ["ageKey", "clusterSecrets", "giteaPassword", "gitops.path", "gitops.settings"];
  expect(Object.keys(propertiesOf(value)).sort()).toEqual(names);
  expect(new Set(JSON.stringify(value).match(/\b[0-9a-f]{64}\b/g)).size).toBe(names.length);
});

test("the plugin's provider cannot be replaced by a renewed kubeconfig", async () => {
  const { find } = await complete();
  const provider = find("kubernetes gitops");
  expect(inputsOf(provider)).toMatchObject({
    clusterIdentifier: "AB:CD",
    enableServerSideApply: "true",
    skipUpdateUnreachable: "true",
    deleteUnreachable: "false",
    enableSecretMutable: "true",
    enableConfigMapMutable: "true",
    upsertExistingObjects: "true",
  });
  // With --exclude, the engine skips these, but no provider.
  const needed = [provider?.getParent(), ...(provider?.getDependenciesList() ?? [])];
  expect(needed.join()).toContain("components:Site");
  expect(needed.join()).not.toContain("GitOps");
  // A provider that leaves its former place must not replace what it has made.
  const [alias] = provider?.getAliasesList() ?? [];
  expect(alias?.getSpec()?.getParenturn()).toMatch(/components:GitOps::gitops$/);
});

test("a user's resource can wait for Flux, and the user's provider only for Cilium", async () => {
  const { requests, site } = await registerSite(SITE, undefined, false, undefined, gitOps);
  const provider = site.getKubernetesProvider();
  const app = new pulumi.ComponentResource(
    "test:index:App",
    "app",
    {},
    { dependsOn: site.getFlux() },
  );
  await knownOutput(pulumi.all([app.urn, provider.urn]));
  const awaitedBy = (name: string): string | undefined =>
    requests
      .find((one) => nameOf(one) === name)
      ?.getDependenciesList()
      .join();
  expect(awaitedBy("App app")).toContain("FluxHandOver::flux");
  expect(awaitedBy("ClusterApi cluster")).toContain("Seed::cilium-cilium");
  expect(awaitedBy("ClusterApi cluster")).not.toContain("Flux");
  expect(await knownOutput(site.getFlux().revision)).toBe("c".repeat(40));
  // These would be stack outputs if a program exported the component.
  const keys = Object.keys(site.getGitOps()).filter((key) => !key.startsWith("__"));
  expect(keys.sort()).toEqual(["flux", "network", "ownership", "urn"]);
});

test("only the objects whose status Flux writes hide a part of their diff", async () => {
  const { requests } = await complete();
  const hiding = requests.filter((one) => one.getHidediffsList().length > 0);
  expect(hiding.map((one) => [shortType(one), ...one.getHidediffsList()])).toEqual([
    ["GitRepository", "metadata", "status"],
    ["Kustomization", "metadata", "status"],
  ]);
});

test("every object is kept when it is forgotten, and waits for the API", async () => {
  const { requests } = await complete();
  const objects = requests.filter((one) => one.getType().startsWith("kubernetes:"));
  expect(objects.map(nameOf).sort()).toEqual([
    "ConfigMap cluster-settings",
    "GitRepository git-repository",
    "Kustomization kustomization",
    "Namespace gitea",
    "Secret cluster-secrets",
    "Secret flux-system",
    "Secret gitea-admin",
    "Secret sops-age",
  ]);
  const gates = ["ClusterApi", "FluxControllers", "Secret", "Namespace", "GitRepository"];
  for (const one of objects) {
    expect([nameOf(one), one.getRetainondelete()]).toEqual([nameOf(one), true]);
    expect(one.getProvider()).toContain("pulumi:providers:kubernetes");
    const after = one.getDependenciesList().map((urn) => urn.split("::")[2]?.split(":").pop());
    expect([nameOf(one), after.some((type) => gates.includes(type ?? ""))]).toEqual([
      nameOf(one),
      true,
    ]);
    expect(inputsOf(one)["metadata"]).toMatchObject({
      annotations: {
        "pulumi.com/patchFieldManager": "pulumi-microvm",
        "kustomize.toolkit.fluxcd.io/prune": "disabled",
        "fluxcd.controlplane.io/prune": "disabled",
      },
    });
  }
  const dependencies = (name: string): string =>
    requests
      .find((one) => nameOf(one) === name)
      ?.getDependenciesList()
      .join() ?? "";
  expect(dependencies("Namespace gitea")).toContain("ClusterApi");
  expect(dependencies("FluxControllers flux")).toContain("ClusterApi");
});

test("only Cilium is registered before the volumes are retained", async () => {
  let release: () => void = () => undefined;
  const held = new Promise<void>((go) => (release = go));
  const hold: Answer = (type) => (type.endsWith(":VolumeRetention") ? held : undefined);
  const cluster = SITE.cluster && { ...SITE.cluster, retainVolumes: true };
  const site = { ...SITE, ...(cluster && { cluster }) };
  const { names } = await registered(hold, false, gitOps, site);
  await until(() => names().includes("VolumeRetention volumes"));
  await new Promise((wake) => setTimeout(wake, 200));
  const changing = /^(Seed|GitSeed|Flux\w+|Secret|ConfigMap|Kustomization) /;
  expect(names().filter((name) => changing.test(name))).toEqual(["Seed cilium-cilium"]);
  release();
  await until(() => names().includes("FluxHandOver flux"));
});

test("the reader of the tree knows each object that the program creates", async () => {
  const { requests } = await complete();
  const { secrets, seeds } = gitOps();
  const objects = requests.filter((one) => one.getType().startsWith("kubernetes:")).map(inputsOf);
  const keys = objects.filter(isJsonMap).map(kubeKey);
  expect(pulumiOwnedKeys(true, secrets, seeds).map(objectLabel).sort()).toEqual(
    keys.map(objectLabel).sort(),
  );
});

test("the hash of a plan omits each input with the path or the commit of a checkout", async () => {
  const { requests } = await complete();
  const found = requests.flatMap((one) =>
    Object.entries(inputsOf(one))
      .filter(([, value]) => [directory, COMMIT].some((it) => JSON.stringify(value).includes(it)))
      .map(([key]) => [one.getType(), key] as const),
  );
  expect(found).not.toEqual([]);
  expect(
    found.filter(([type, key]) => CHECKOUT_SPECIFIC_INPUTS[type]?.includes(key) !== true),
  ).toEqual([]);
});

test("Flux gets its source, its path, and what was pushed", async () => {
  const { find } = await complete();
  const server = { service: "git-http", port: 80, node: "worker-1" };
  const notApplied = ["/api/v1/namespaces/flux-system"];
  expect(inputsOf(find("GitSeed gitops"))).toMatchObject({
    ...server,
    notApplied,
    managesFlux: true,
  });
  expect(inputsOf(find("GitRepository git-repository"))["spec"]).toMatchObject({
    url: "http://git-http.gitea.svc.cluster.local:80/platform/cluster.git",
    ref: { branch: "main" },
    secretRef: { name: "flux-system" },
  });
  expect(inputsOf(find("Kustomization kustomization"))["spec"]).toMatchObject({
    path: "./gitops/clusters/prod",
    prune: true,
    serviceAccountName: "kustomize-controller",
    decryption: { secretRef: { name: "sops-age" } },
  });
  expect(inputsOf(find("FluxHandOver flux"))).toMatchObject({ revision: "c".repeat(40) });
  expect(inputsOf(find("FluxControllers flux"))).toMatchObject({
    digest: createHash("sha256").update(MANIFESTS).digest("hex"),
  });
});

test.each([
  // Flux applies them as soon as they change.
  [
    '"reconcile.fluxcd.io/watch":"Enabled"',
    ["ConfigMap cluster-settings", "Secret cluster-secrets", "Secret sops-age"],
  ],
  // Others may have made them before.
  [
    '"pulumi.com/patchForce":"true"',
    [
      "ConfigMap cluster-settings",
      "GitRepository git-repository",
      "Kustomization kustomization",
      "Secret cluster-secrets",
      "Secret flux-system",
      "Secret sops-age",
    ],
  ],
])("%s is set on %j", async (mark, expected) => {
  const { requests } = await complete();
  const marked = requests.filter((one) => JSON.stringify(inputsOf(one)).includes(mark));
  expect(marked.map(nameOf).sort()).toEqual(expected);
});

test("the root Kustomization decrypts with the Secret that the bootstrap lists", async () => {
  const { names, find } = await registered(undefined, false, () => ({
    ...gitOps(),
    secrets: { giteaPassword: pulumi.secret(CANARY) },
    bootstrap: { objects: [], ageKey: "key", ageSecret: "own-key", isRootInTree: false },
  }));
  await until(() => names().includes("FluxHandOver flux"));
  expect(inputsOf(find("Kustomization kustomization"))["spec"]).toMatchObject({
    decryption: { secretRef: { name: "own-key" } },
  });
});

test("a Secret without entries states no data, which the API would drop", async () => {
  const { find } = await registered(undefined, false, () => ({
    ...gitOps(),
    areSecretsEmpty: true,
  }));
  await until(() => find("FluxHandOver flux") !== undefined);
  const inputs = inputsOf(find("Secret cluster-secrets"));
  expect(Object.keys(inputs).sort()).toEqual(["apiVersion", "kind", "metadata", "type"]);
});

test("the output `ownership` has what each resource sees", async () => {
  const { site } = await registerSite(SITE, undefined, false, undefined, gitOps);
  const ownership = await new Promise((resolve) => void site.ownership?.apply(resolve));
  const objects = [
    "ConfigMap flux-system/cluster-settings",
    "Helm release a/b",
    "Kustomization a/b",
    "Namespace gitea",
    "Secret flux-system/cluster-secrets",
    "Secret flux-system/flux-system",
    "Secret flux-system/sops-age",
    "Secret gitea/gitea-admin",
  ];
  expect(ownership).toEqual(Object.fromEntries(objects.map((name) => [name, "pulumi"])));
});

test("values of a tree stay as they are, and stated releases get what k0s needs", async () => {
  const { find } = await complete();
  expect(inputsOf(find("Seed cilium-cilium"))).toMatchObject({
    values: '{"stated":true}',
    owner: "flux",
    gate: { nodes: true },
  });
  const values = (name: string): unknown => JSON.parse(String(inputsOf(find(name))["values"]));
  expect(values("Seed openebs-openebs")).toMatchObject({ loki: { enabled: false }, stated: true });
  expect(inputsOf(find("Seed openebs-openebs"))["withoutHooks"]).toEqual(["upgrade"]);
  expect(values("Seed gitea-gitea")).toMatchObject({
    nodeSelector: { "kubernetes.io/hostname": "worker-1" },
    gitea: {
      admin: { existingSecret: "gitea-admin" },
      // A new account could take the repository that Flux applies.
      config: { service: { DISABLE_REGISTRATION: true, NO_REPLY_ADDRESS: "example.org" } },
    },
  });
  expect(inputsOf(find("Seed gitea-gitea"))["owner"]).toBe("pulumi");
  expect(inputsOf(find("Seed rookCeph-rook-ceph-cluster"))["gate"]).toEqual({
    cephCluster: { namespace: "rook-ceph", name: "ceph", osds: 3 },
  });
});

describe("the volume of Gitea", () => {
  const classOf = async (openebs: object, adopter: boolean): Promise<unknown> => {
    const { seeds, ...more } = gitOps();
    const own = { name: "openebs" as const, timeoutSeconds: 900 };
    const releases = [release("openebs", "openebs", adopter, openebs)];
    const all = seeds.map((seed) => (seed.name === "openebs" ? { ...own, releases } : seed));
    const { find } = await registered(undefined, false, () => ({ ...more, seeds: all }));
    await until(() => find("Seed gitea-gitea") !== undefined);
    const first: unknown = JSON.parse(String(inputsOf(find("Seed gitea-gitea"))["firstValues"]));
    return isJsonMap(first) ? dig(first, "persistence", "storageClass") : undefined;
  };
  const openEbs = (hostpathClass: object) => ({ "localpv-provisioner": { hostpathClass } });

  test("is of OpenEBS, also if Ceph's StorageClass is a default one too", async () => {
    expect(await classOf({}, false)).toBe("openebs-hostpath");
    expect(await classOf(openEbs({ isDefaultClass: true }), true)).toBe("openebs-hostpath");
    expect(await classOf(openEbs({ isDefaultClass: true, name: "local" }), true)).toBe("local");
  });

  test("is of OpenEBS, also if that StorageClass is not a default one", async () => {
    expect(await classOf({}, true)).toBe("openebs-hostpath");
    expect(await classOf(openEbs({ isDefaultClass: false }), false)).toBe("openebs-hostpath");
  });

  // Without the key, an upgrade would not keep the class of the installed volume.
  test("has the cluster's default StorageClass if OpenEBS makes none", async () => {
    expect(await classOf(openEbs({ enabled: false }), false)).toBe("");
  });
});

test("OpenEBS sends no analytics, and the job of Rook requests little", async () => {
  const { find } = await registered(undefined, false, gitOps);
  await until(() => find("Seed gitea-gitea") !== undefined);
  const values: unknown = JSON.parse(String(inputsOf(find("Seed openebs-openebs"))["values"]));
  expect(values).toHaveProperty("localpv-provisioner.analytics.enabled", false);
  const rook = rookValuesForK0s(release("rook-ceph-cluster", "rook-ceph").release);
  expect(rook).toHaveProperty("cephClusterSpec.resources.cmd-reporter.requests.cpu", "50m");
});

test("OpenEBS is ready only when its provisioner is", async () => {
  const { find } = await registered(undefined, false, gitOps);
  await until(() => find("Seed gitea-gitea") !== undefined);
  const gate = seedInputs.shape.gate.parse(inputsOf(find("Seed openebs-openebs"))["gate"]);
  const name = "openebs-localpv-provisioner";
  const provisioner = parseWorkloadTitle(`Deployment openebs/${name}`);
  expect(seedReadinessGates(gate, [provisioner]).map(({ what }) => what)).toEqual([
    `Deployment openebs/${name} is ready`,
    "there is a default StorageClass",
  ]);
});

test("Gitea keeps its node if the hypervisor of that node is forgotten", async () => {
  jest.spyOn(pulumi.log, "warn").mockResolvedValue();
  const lost = SITE.hypervisors.map((one) => {
    const endpoint = { ...one.endpoint, address: "192.0.2.12" };
    return { ...one, name: "hv2", endpoint, hostIp: "192.0.2.12/24", forget: true };
  });
  const vms = SITE.vms.map((vm) => (vm.name === "kw1" ? { ...vm, hypervisor: "hv2" } : vm));
  const site = { ...SITE, hypervisors: [...SITE.hypervisors, ...lost], vms };
  const { find, names } = await registered(undefined, false, gitOps, site);
  await until(() => find("Seed gitea-gitea") !== undefined);
  expect(names()).not.toContain("K0sNode kw1");
  const { values } = inputsOf(find("Seed gitea-gitea"));
  expect(JSON.parse(String(values))).toMatchObject({
    nodeSelector: { "kubernetes.io/hostname": "worker-1" },
  });
});

test("secrets are marked as such wherever they are", async () => {
  const { requests } = await complete();
  const secretive = requests.filter((one) => {
    const text = JSON.stringify(inputsOf(one));
    const encoded = ["age", "gitea", "token"].map((kind) =>
      Buffer.from(`${CANARY}-${kind}`).toString("base64"),
    );
    return text.includes(CANARY) || encoded.some((one) => text.includes(one));
  });
  expect(secretive.map(nameOf).sort()).toEqual([
    "GitSeed gitops",
    "Secret cluster-secrets",
    "Secret flux-system",
    "Secret gitea-admin",
    "Secret sops-age",
    "Seed cilium-cilium",
  ]);
  // Pulumi's mark of a secret is beside the value.
  for (const one of secretive) {
    expect(JSON.stringify(inputsOf(one))).toContain("1b47061264138c4ac30d75fd1eb44270");
  }
});

describe("the order", () => {
  const settled = (): Promise<void> => new Promise((wake) => setTimeout(wake, 200));
  const held = (what: string): { answer: Answer; release: () => void } => {
    let release: () => void = () => undefined;
    const gate = new Promise<void>((go) => (release = go));
    const answer: Answer = (type, name) =>
      `${type.split(":").pop() ?? ""} ${name}` === what ? gate : undefined;
    return { answer, release: () => release() };
  };

  test("members join while Cilium is installed, and the rest waits for both", async () => {
    const { answer, release } = held("Seed cilium-cilium");
    const { names } = await registered(answer);
    await until(() => names().includes("K0sNode kw1"));
    await settled();
    expect(names()).not.toContain("Seed openebs-openebs");
    expect(names()).not.toContain("FluxControllers flux");
    release();
    await until(() => names().includes("FluxHandOver flux"));
  });

  test("a member that has not joined holds back what runs on it, but not Cilium", async () => {
    const { answer, release } = held("K0sNode kw1");
    const { names } = await registered(answer);
    await until(() => names().includes("Seed cilium-cilium"));
    await settled();
    expect(names()).not.toContain("Seed openebs-openebs");
    expect(names()).not.toContain("ClusterApi gitops");
    release();
    await until(() => names().includes("FluxHandOver flux"));
  });

  test("the plugin's provider waits for the API", async () => {
    const { answer, release } = held("ClusterApi gitops");
    const { names } = await registered(answer);
    await until(() => names().includes("ClusterApi gitops"));
    await settled();
    expect(names()).not.toContain("kubernetes gitops");
    release();
    await until(() => names().includes("FluxHandOver flux"));
  });

  test("Rook holds back nothing", async () => {
    const { answer, release } = held("Seed rookCeph-rook-ceph");
    const { names } = await registered(answer);
    await until(() => names().includes("FluxHandOver flux"));
    expect(names()).not.toContain("Seed rookCeph-rook-ceph-cluster");
    release();
    await until(() => names().includes("Seed rookCeph-rook-ceph-cluster"));
  });

  test("nothing is pushed before Gitea is ready, nor handed over before it is pushed", async () => {
    const gitea = held("Seed gitea-gitea");
    const pushed = held("GitSeed gitops");
    const { names } = await registered(async (type, name) => {
      await gitea.answer(type, name);
      await pushed.answer(type, name);
    });
    await until(() => names().includes("Secret sops-age"));
    expect(names()).not.toContain("GitSeed gitops");
    gitea.release();
    await until(() => names().includes("GitSeed gitops"));
    await settled();
    expect(names()).not.toContain("GitRepository git-repository");
    pushed.release();
    await until(() => names().includes("FluxHandOver flux"));
  });
});

test("the pod network alone needs no way to the API but that of the hypervisors", async () => {
  const cilium = { name: "cilium" as const, timeoutSeconds: 900 };
  const releases = [release("cilium", "kube-system", false)];
  const read = (): SiteGitOps => ({ seeds: [{ ...cilium, releases }], settings: {}, secrets: {} });
  const site = parseSite(SITE_TEXT.replace("controller,", "controller+worker,"), "/site.yaml");
  const { find, names } = await registered(undefined, false, read, site);
  await until(() => names().includes("Seed cilium-cilium") && names().includes("K0sNode kw1"));
  // One of the two nodes may have taints, or be stopped.
  const { values } = inputsOf(find("Seed cilium-cilium"));
  const rolled = { rollOutPods: true };
  expect(JSON.parse(String(values))).toMatchObject({
    rollOutCiliumPods: true,
    operator: rolled,
    envoy: rolled,
  });
  expect(JSON.parse(String(values))).toMatchObject({ operator: { replicas: 1 } });
  await new Promise((wake) => setTimeout(wake, 200));
  expect(names().filter((name) => /ClusterApi|kubernetes/.test(name))).toEqual([]);
});

test("a site without add-ons registers nothing of them", async () => {
  const { requests } = await registerSite(SITE);
  await until(() => requests.some((one) => one.getName() === "kw1"));
  await new Promise((wake) => setTimeout(wake, 200));
  expect(requests.map(nameOf).filter((name) => /kubernetes|Seed|Flux|GitOps/.test(name))).toEqual(
    [],
  );
});

test("a site with `gitops` is refused without its add-ons", async () => {
  const chart = "{ repository: https://charts, name: cilium, version: 1.0.0 }";
  const text = `${SITE_TEXT}gitops: { seeds: { cilium: { chart: ${chart} } } }\n`;
  const site = parseSite(text, "/site.yaml");
  await expect(registerSite(site)).rejects.toThrow("the arguments of Site have no `gitOps`");
});

test.each(releasesWith("state.json"))("the plugin gets what %s gave it", async (_, recording) => {
  const { requests, find } = await complete();
  const [provider, ...objects] = stateOf(recording).filter(({ type }) => /kubernetes/.test(type));
  const now = find("kubernetes gitops");
  // The engine keeps the recorded value of this input.
  expect(now?.getIgnorechangesList()).toEqual(["kubeClientSettings"]);
  const ignored = { kubeconfig: "", clusterIdentifier: "", kubeClientSettings: "", __internal: "" };
  expect({ ...inputsOf(now), version: now?.getVersion(), ...ignored }).toEqual({
    ...provider?.inputs,
    ...ignored,
  });
  expect(objects.length).toBeGreaterThan(5);
  for (const { urn, inputs } of objects) {
    const same = requests.find((one) => urn.endsWith(`$${one.getType()}::${one.getName()}`));
    expect(Object.keys(inputsOf(same)).sort()).toEqual(Object.keys(inputs).sort());
    expect(inputsOf(same)["metadata"]).toEqual(inputs["metadata"]);
  }
});

test("stated values override defaults key by key, and lists as a whole", () => {
  const below = { a: { b: 1, c: [1, 2] }, d: { e: 1 } };
  expect(helmMerge(below, { a: { c: [3] }, d: null })).toEqual({ a: { b: 1, c: [3] }, d: null });
});
