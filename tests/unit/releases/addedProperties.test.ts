/** The state of an older release lacks what later releases add. That is not drift. */
import { RESOURCES } from "../../../provider/resources";
import { volume } from "../../grpc/inputs";
import { END, build, refresh, step } from "../cli/eventLog";

function driftOf(oldOutputs: Record<string, unknown>, newOutputs: Record<string, unknown>) {
  const read = refresh("MicroVm", "kw1", { oldOutputs, newOutputs });
  const { model } = build([read, step("MicroVm", "kw1", { op: "same" }), END]);
  return model.drift.map(({ path }) => path);
}

test.each([
  ["an empty output", {}, { hostName: "" }],
  ["an output with a value", {}, { hostName: "kw1" }],
  ["a list", {}, { taps: ["vm-kw1"] }],
  ["a part of an output", { verdicts: { kvm: "ok" } }, { verdicts: { kvm: "ok", "a.b": "ok" } }],
  ["a part of an element", { volumes: [{ a: 1 }] }, { volumes: [{ a: 1, b: 2 }] }],
])("%s that a refresh adds is not drift", (_, recorded, observed) => {
  expect(driftOf(recorded, observed)).toEqual([]);
});

test("a changed value, a new element and a lost property are drift", () => {
  const recorded = { hostName: "", taps: [], paths: { runner: "/a" } };
  const observed = { hostName: "kw1", taps: ["a"], paths: {} };
  expect(driftOf(recorded, observed)).toEqual(["hostName", "paths.runner", "taps[0]"]);
});

test("without a refresh, the provider compares only the outputs that the state has", () => {
  const resource = RESOURCES.get("microvm:index:Volume");
  const { inputs = {} } = resource?.check(volume, undefined) ?? {};
  const changed = (state: { sizeMiB?: number }): unknown[] => [
    ...(resource?.diff(state, inputs, inputs, []).keys() ?? []),
  ];
  expect(changed({ sizeMiB: 1 })).toEqual(["sizeMiB"]);
  expect(changed({})).toEqual([]);
});
