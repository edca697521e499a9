/** Commits that Flux cannot apply. */
import { ApiFailure } from "../../../../src/clients/kube/failure";
import { removeTrees } from "../simpleTree";
import { forecastOf, kustomization, map, object } from "./cluster";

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
