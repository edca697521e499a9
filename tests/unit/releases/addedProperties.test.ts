/** The state of an older release lacks what later releases add. That is not drift. */
import { RESOURCES_BY_TOKEN } from "../../../src/provider/resources";
import { volume } from "../../grpc/inputs";
import { END, build, refresh, step } from "../commands/plan/eventLog";

function driftOf(
  oldOutputs: Record<string, unknown>,
  newOutputs: Record<string, unknown>,
  type = "MicroVm",
) {
  const read = refresh(type, "kw1", { oldOutputs, newOutputs });
  const { model } = build([read, step(type, "kw1", { op: "same" }), END]);
  return model.drift.map(({ path }) => path);
}

test.each([
  ["an empty output", {}, { hostName: "" }],
  ["an output with a value", {}, { hostName: "kw1" }],
  ["a list", {}, { taps: ["vm-kw1"] }],
  ["a part of an element", { volumes: [{ a: 1 }] }, { volumes: [{ a: 1, b: 2 }] }],
])("%s that a refresh adds is not drift", (_, recorded, observed) => {
  expect(driftOf(recorded, observed)).toEqual([]);
});

test("a new check is not drift, but a new entry of another map is", () => {
  const verdicts = { kvm: "ok" };
  expect(driftOf({ verdicts }, { verdicts: { ...verdicts, "a.b": "ok" } }, "Hypervisor")).toEqual(
    [],
  );
  const observed = { unavailable: { kc2: "k0s is failed" }, outdated: { kw1: "1.35.0" } };
  expect(driftOf({ unavailable: {}, outdated: {} }, observed, "K0sCluster")).toEqual([
    "outdated.kw1",
    "unavailable.kc2",
  ]);
  expect(driftOf({}, observed, "K0sCluster")).toEqual([]);
});

test("a changed value, a new element and a lost property are drift", () => {
  const recorded = { hostName: "", taps: [], paths: { runner: "/a" } };
  const observed = { hostName: "kw1", taps: ["a"], paths: {} };
  expect(driftOf(recorded, observed)).toEqual(["hostName", "paths.runner", "taps[0]"]);
});

test("without a refresh, the provider compares only the outputs that the state has", () => {
  const resource = RESOURCES_BY_TOKEN.get("microvm:index:Volume");
  const { inputs = {} } = resource?.check(volume, undefined) ?? {};
  const changed = (state: { sizeMiB?: number }): unknown[] => [
    ...(resource?.diff(state, inputs, inputs, []).keys() ?? []),
  ];
  expect(changed({ sizeMiB: 1 })).toEqual(["sizeMiB"]);
  expect(changed({})).toEqual([]);
});
