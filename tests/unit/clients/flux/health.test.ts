/** States that last only for moments. tests/kube/health.test.ts has the real controllers. */
import { fluxObjectSchema } from "../../../../src/clients/flux/fluxObjects";
import { downFluxControllers, fluxTroubles } from "../../../../src/clients/flux/health";
import { indexFluxObjects } from "../../../../src/clients/flux/view";
import type { FluxKind, Part } from "../../../../src/clients/flux/view";
import { parseKubeObject } from "../../../../src/clients/kube/objectClient";
import { fluxTroublesOfRun } from "../../../../src/provider/resources/flux/report";

const [OLD, NEW] = ["main@sha1:old", "main@sha1:new"];

function part(kind: FluxKind, name: string, status: object = {}, dependsOn: object[] = []): Part {
  const revisions = { lastAppliedRevision: NEW, lastAttemptedRevision: NEW };
  const object = fluxObjectSchema.parse({
    metadata: { namespace: "n", name, generation: 2 },
    spec: { sourceRef: { kind: "GitRepository", name: "git" }, dependsOn },
    status: { observedGeneration: 2, ...revisions, ...ready("True", "Succeeded"), ...status },
  });
  return { ...object, kind };
}

function ready(status: string, reason: string, observedGeneration = 2): object {
  return { conditions: [{ type: "Ready", status, reason, observedGeneration }] };
}

const source = part("GitRepository", "git", { artifact: { revision: NEW } });
const statesOf = (parts: Part[], equal: string[] = []): string[] =>
  fluxTroubles(indexFluxObjects([source, ...parts]), new Set(equal)).map(({ state }) => state);

const BUSY = ready("Unknown", "Progressing");
const WAITS = ready("False", "DependencyNotReady");
const BEHIND = { lastAppliedRevision: OLD, lastAttemptedRevision: OLD };
const after = (lastReconciledStatus: string, revision: string): object => ({
  history: [{ lastReconciledStatus, metadata: { revision } }],
});

test.each<[string, object, string[]]>([
  ["reconciles periodically", { ...BUSY, ...after("ReconciliationSucceeded", NEW) }, []],
  ["retries a health check", { ...BUSY, ...after("HealthCheckFailed", NEW) }, ["failing"]],
  ["tries a repair", { ...BUSY, ...BEHIND, ...after("HealthCheckFailed", OLD) }, ["pending"]],
  ["is Ready at an older commit", BEHIND, ["pending"]],
  ["has failed at an older commit", { ...BEHIND, ...ready("False", "BuildFailed") }, ["pending"]],
  ["lacks its path", { ...BEHIND, ...ready("False", "ArtifactFailed") }, ["failing"]],
  ["has a new spec", { observedGeneration: 1, ...ready("False", "BuildFailed", 1) }, ["pending"]],
])("a Kustomization that %s", (_, status, states) => {
  expect(statesOf([part("Kustomization", "a", status)])).toEqual(states);
});

test("a step between commits with the same tree is no trouble", () => {
  expect(statesOf([part("Kustomization", "a", BEHIND)], ["old", "new"])).toEqual([]);
});

test.each<FluxKind>(["Kustomization", "HelmRelease"])(
  "a %s that has met the periodic reconciliation of its dependency is fine",
  (kind) => {
    const status = { ...WAITS, lastAttemptedGeneration: 2, history: [{ status: "deployed" }] };
    expect(statesOf([part(kind, "a"), part(kind, "b", status, [{ name: "a" }])])).toEqual([]);
  },
);

test("Kustomizations that depend on each other are blocked", () => {
  const one = (name: string, other: string): Part =>
    part("Kustomization", name, { ...WAITS, ...BEHIND }, [{ name: other }]);
  expect(statesOf([one("a", "b"), one("b", "a")])).toEqual(["blocked", "blocked"]);
});

test("a source fails also while it retries, and one without a status is fine", () => {
  const conditions = [{ type: "FetchFailed", status: "True" }];
  expect(statesOf([part("OCIRepository", "a", { conditions })])).toEqual(["failing"]);
  expect(statesOf([part("HelmRepository", "a", { conditions: [] })])).toEqual([]);
});

test("a controller counts only if it has objects, and a rollout is no outage", () => {
  const deployment = (name: string, readyReplicas: number) =>
    parseKubeObject({ metadata: { name }, spec: { replicas: 2 }, status: { readyReplicas } });
  const all = [deployment("source-controller", 1), deployment("helm-controller", 0)];
  expect(downFluxControllers(indexFluxObjects([source]), all)).toEqual([]);
  const view = indexFluxObjects([part("HelmRelease", "a"), part("Kustomization", "a")]);
  expect(downFluxControllers(view, all).map(({ title, what }) => `${title} ${what}`)).toEqual([
    expect.stringMatching("^helm-controller has no ready pod"),
    expect.stringMatching("^kustomize-controller does not exist"),
  ]);
});

test("while claims await their data, a health check is no trouble, but a failed build is", () => {
  const checking = {
    conditions: [{ type: "Healthy", status: "Unknown" }],
    lastAppliedRevision: OLD,
  };
  const view = indexFluxObjects([
    source,
    part("Kustomization", "checking", checking),
    part("Kustomization", "unhealthy", ready("False", "HealthCheckFailed")),
    part("Kustomization", "broken", ready("False", "BuildFailed")),
  ]);
  expect(fluxTroublesOfRun({}, view)).toHaveLength(3);
  const troubles = fluxTroublesOfRun({ run: { areClaimsPending: true } }, view);
  expect(troubles).toMatchObject([{ title: "Kustomization n/broken" }]);
});

test.each([
  ["error decrypting sops tree: Error walking tree: Could not decrypt value", "sops edit FILE"],
  ["failed to emit encrypted JSON file as decrypted JSON: interface conversion", "sops edit FILE"],
  ["failed to load encrypted JSON data: No keys found in file", "sops edit FILE"],
  ["cannot get sops data key: Error getting data key: 0 successful groups", "must have a key"],
])("the remedy for a Secret with: %s", (cause, remedy) => {
  const message = `failed to decrypt and format 'n/a' Secret data: ${cause}`;
  const conditions = [{ type: "Ready", status: "False", reason: "BuildFailed", message }];
  const view = indexFluxObjects([source, part("Kustomization", "apps", { conditions })]);
  expect(fluxTroubles(view).map((one) => one.remedy)).toEqual([expect.stringContaining(remedy)]);
});
