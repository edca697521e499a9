/** The resources of the hand-over to Flux, by Pulumi's protocol: secrets, diffs, no cluster yet. */
import { SecretValue, UNKNOWN_VALUE } from "../../src/base/wire";
import type { WireMap } from "../../src/base/wire";
import { configOf } from "./inputs";
import { ProviderProcess, failure } from "./providerProcess";
import { keyPair, startScriptedHost } from "./scriptedHost";

const CANARY = "hunter2-canary";
const seed: WireMap = {
  directory: "/site/gitops",
  commit: "a".repeat(40),
  content: "b".repeat(40),
  branch: "main",
  repository: "platform/cluster",
  namespace: "gitea",
  service: "gitea-http",
  port: 3000,
  user: "gitops",
  password: new SecretValue(CANARY),
};
const seedState: WireMap = { ...seed, status: "seeded", seeded: "a".repeat(40) };
const handOver: WireMap = {
  namespace: "flux-system",
  gitRepository: "flux-system",
  kustomization: "flux-system",
  revision: "a".repeat(40),
};
const gate: WireMap = {
  cluster: "production",
  endpoint: "192.0.2.20",
  caFingerprint: Array<string>(32).fill("AB").join(":"),
};

/** Its controller cannot be contacted. */
const config: WireMap = {
  hosts: JSON.stringify({
    hv1: {
      address: "192.0.2.11",
      port: 22,
      user: "root",
      hostKey: "ssh-ed25519 AAAA",
      maintenance: true,
    },
  }),
  agent: "false",
  cluster: JSON.stringify({
    name: "production",
    members: { kc1: { host: "hv1", address: "192.0.2.21", role: "controller" } },
    maxUnavailable: 1,
    drain: {},
  }),
};

let provider: ProviderProcess;
beforeAll(async () => {
  provider = await ProviderProcess.start();
  await provider.configure(config);
});
afterAll(() => provider.stop());

test("the password stays secret, and faults do not show it", async () => {
  const { inputs, failures } = await provider.check("GitSeed", seed);
  expect(failures).toEqual([]);
  expect(inputs["password"]).toEqual(new SecretValue(CANARY));
  const wrong = await provider.check("GitSeed", { ...seed, repository: "cluster", port: 0 });
  expect(wrong.failures).toContain("repository: must be OWNER/NAME");
  expect(wrong.failures.map((text) => text.split(":")[0])).toEqual(["repository", "port"]);
  expect(wrong.failures.join()).not.toContain(CANARY);
});

test("a commit of equal content is not a change, and other content is one", async () => {
  const moved = { ...seed, commit: "c".repeat(40), directory: "/other" };
  expect(await provider.diff("GitSeed", seedState, seed, moved)).toMatchObject({ some: false });
  const changed = { ...moved, content: "d".repeat(40) };
  const diff = await provider.diff("GitSeed", seedState, seed, changed);
  expect([diff.some, diff.replaces]).toEqual([true, []]);
});

test("an object of Flux that leaves the root Kustomization is a change", async () => {
  const all = { ...seed, notApplied: [] };
  const fewer = { ...seed, notApplied: ["/api/v1/namespaces/flux-system"] };
  expect(await provider.diff("GitSeed", seedState, all, fewer)).toMatchObject({ some: true });
  // Older versions did not record it.
  expect(await provider.diff("GitSeed", seedState, seed, fewer)).toMatchObject({ some: false });
});

test("a branch that lacks its seed, and an API without a route, are drift", async () => {
  const differs = await provider.diff("GitSeed", { ...seedState, status: "differs" }, seed, seed);
  expect(Object.keys(differs.changes)).toEqual(["status"]);
  const away = { ...gate, status: "unreachable" };
  const { changes } = await provider.diff("ClusterApi", away, gate, gate);
  expect(Object.keys(changes)).toEqual(["status"]);
});

test("without a cluster, creations can be previewed", async () => {
  const api = await provider.create("ClusterApi", gate, true);
  expect(api.properties).toMatchObject({ status: "ready" });
  const later = { ...handOver, revision: UNKNOWN_VALUE };
  const { properties } = await provider.create("FluxHandOver", later, true);
  expect(properties["revision"]).toBe(UNKNOWN_VALUE);
});

test("without a cluster, the preview refuses what Helm cannot install as Flux would", async () => {
  const faults = [
    "a.yaml:7 HelmRelease apps/demo: postRenderers",
    "b.yaml:1 HelmRelease apps/b: x",
  ];
  const release: WireMap = {
    cluster: "production",
    releaseName: "demo",
    namespace: "apps",
    storageNamespace: "apps",
    chart: { kind: "path", path: "unread", name: "unread", version: "unread" },
    values: "{}",
    adopter: { namespace: "apps", name: "demo", source: "a.yaml:1", faults },
  };
  const { inputs, failures } = await provider.check("Seed", release);
  expect(failures).toEqual([]);
  const { message } = await failure(provider.create("Seed", inputs, true));
  expect(message).toContain(`the GitOps tree cannot be seeded:\n${faults.join("\n")}`);
});

test("a cluster that is away is an error with the recorded state, never a deletion", async () => {
  const { message, initFailed } = await failure(
    provider.read("GitSeed", "gitea/gitea-http/platform/cluster", seed, seedState),
  );
  expect(message).toMatch(/production: no controller of the cluster answers: .* in maintenance/);
  expect(initFailed?.properties["password"]).toEqual(new SecretValue(CANARY));
  expect(message).not.toContain(CANARY);
});

test("a preview of a cluster that is away shows the recorded state, and an up fails", async () => {
  const update = (preview: boolean) =>
    provider.update("GitSeed", "x", seedState, seed, 1, { preview, oldInputs: seed });
  expect(await update(true)).toEqual(seedState);
  await provider.logged("This preview shows the recorded state.");
  expect((await failure(update(false))).message).toMatch(/timed out .*Git server .*no controller/);
});

test("removing them does not contact the cluster, as a read does", async () => {
  const operator = keyPair();
  const host = await startScriptedHost(operator.publicKey);
  const removing = await ProviderProcess.start();
  try {
    await removing.configure({ ...config, ...configOf(host, operator) });
    await removing.remove("GitSeed", "x", seed);
    await removing.remove("FluxHandOver", "x", handOver);
    await removing.remove("ClusterApi", "x", gate);
    expect(host.counts.connections).toBe(0);
    await failure(removing.read("GitSeed", "gitea/gitea-http/platform/cluster", seed, seedState));
    expect(host.counts.connections).toBeGreaterThan(0);
  } finally {
    await removing.stop();
    await host.stop();
  }
});
