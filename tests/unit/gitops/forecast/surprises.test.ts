/** Commits that Flux cannot apply, and claims that start without their former data. */
import { ApiFailure } from "../../../../clients/kube/failure";
import { PV_KIND } from "../../../../gitops/forecast/inventory";
import type { JsonMap } from "../../../../gitops/tree/json";
import { removeTrees } from "../simpleTree";
import { claim, forecastOf, kustomization, map, object, release, workload } from "./cluster";

afterAll(removeTrees);

const root = [kustomization("app")];

describe("an object that the API server refuses", () => {
  const custom = object({ apiVersion: "example.org/v1", kind: "Database" }, "a");

  test.each([
    [422, "field is immutable", map("a"), true],
    [500, "failed to create typed patch object: .dta: field not declared", map("a"), true],
    [422, "provided port is already allocated", map("a"), false],
    [403, "exceeded quota", map("a"), false],
    [422, "spec.size: Required value", custom, false],
  ])("with %i, %s", async (code, message, one, isCertain) => {
    const setting = { refusal: new ApiFailure(code, "", message) };
    const edited = { ...one, data: { b: "c" } };
    const found = await forecastOf({ root, app: [one] }, { app: [edited] }, setting);
    const said = expect.stringContaining(message);
    expect([found.refusal, found.warnings]).toEqual(isCertain ? [said, []] : [undefined, [said]]);
  });
});

describe("a new claim with the name of a released volume", () => {
  const volume = (name: string, claimName: string, uid = "1"): JsonMap => ({
    ...PV_KIND,
    metadata: { name },
    spec: {
      persistentVolumeReclaimPolicy: "Retain",
      claimRef: { namespace: "demo", name: claimName, uid },
    },
    status: { phase: uid === "" ? "Available" : "Released" },
  });
  const warningsOf = async (made: JsonMap, ...cluster: JsonMap[]): Promise<string[]> =>
    (await forecastOf({ root, app: [] }, { app: [made] }, { cluster })).warnings;
  const volumeClaimTemplates = [{ metadata: { name: "data" } }];

  test.each([
    ["data", claim("data")],
    ["data-db-0", workload("StatefulSet", "db", { volumeClaimTemplates })],
    ["wiki-data", release("wiki")],
  ])("%s names reattach", async (name, made) => {
    expect(await warningsOf(made, volume("pv-1", name), volume("pv-2", "other"))).toEqual([
      expect.stringMatching(
        `demo/${name} .* empty.* pv-1\n.* pulumi-microvm reattach demo/${name}$`,
      ),
    ]);
  });

  test("has no warning after the reattach, or if it has a volume", async () => {
    const released = volume("pv-1", "data");
    expect(await warningsOf(claim("data"), released, volume("pv-2", "data", ""))).toEqual([]);
    expect(await warningsOf(claim("data"), released, claim("data"))).toEqual([]);
    expect(await warningsOf(claim("data", { spec: { volumeName: "a" } }), released)).toEqual([]);
  });
});

test("only new manifests that no kustomization mentions get a hint", async () => {
  const manifest = JSON.stringify(map("a"));
  const before = {
    root,
    "app/kustomization.yaml": "resources:\n- a.yaml\n# - later.yaml\n",
    "app/a.yaml": manifest,
    "app/old.yaml": manifest,
  };
  const { warnings } = await forecastOf(before, {
    "app/new.yaml": manifest,
    "app/later.yaml": manifest,
    "app/values.yaml": "replicas: 1",
    "app/wiki/kustomization.yaml": "resources: [a.yaml]",
    "app/wiki/a.yaml": manifest,
    "staging/a.yaml": manifest,
  });
  expect(warnings).toEqual([
    expect.stringContaining("app/kustomization.yaml does not list new.yaml, wiki\n"),
  ]);
});
