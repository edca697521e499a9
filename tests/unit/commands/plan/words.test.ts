/** A report names the item of a list that changes, and says what really happens to an object. */
import { diffProperties, withItems } from "../../../../src/base/diff";
import { diffPropertyValues } from "../../../../src/commands/plan/differences";
import type { LogValue } from "../../../../src/commands/pulumi/values";
import { END, build, refresh, step, urnOf } from "./eventLog";

const [a, b, c] = [{ name: "a" }, { name: "b" }, { name: "c" }];

test.each<[LogValue, LogValue, unknown[][]]>([
  [[a, b, c], [a, c], [["l.b", b, undefined]]],
  [
    [b],
    [a, { ...b, n: 1 }],
    [
      ["l.b.n", undefined, 1],
      ["l.a", undefined, a],
    ],
  ],
  [[a, b], [b, a], [["l", ["a", "b"], ["b", "a"]]]],
  [[1, 2, 3], [2, 3], [["l[0]", 1, undefined]]],
  [[1, 2], [1, 3], [["l[1]", 2, 3]]],
  [[a, a], [a], [["l[1]", a, undefined]]],
])("%j -> %j", (was, is, expected) => {
  const found = diffPropertyValues(was, is, "l");
  expect(found.map(({ named, before, after }) => [named, before, after])).toEqual(expected);
});

test("drift names the item that is gone", () => {
  const outputs = { oldOutputs: { taps: ["x", "y"] }, newOutputs: { taps: ["y"] } };
  const { drift } = build([refresh("MicroVm", "kw1", outputs), END]).model;
  expect(drift).toMatchObject([{ path: "taps[0]", recorded: "x", observed: "" }]);
});

test("Pulumi's diff names the removed item, and the plan is that of the whole list", () => {
  const [old, now] = [{ vm: { l: [a, b, c] } }, { vm: { l: [a, c] } }];
  const changes = withItems(diffProperties(old, now, true), old, now);
  expect([...changes]).toEqual([["vm.l[1]", { inputDiff: true, kind: "delete" }]]);
  const planOf = (path: string) =>
    build([step("K0sNode", "n", { old, new: now, diff: { [path]: "input" } }), END]);
  expect(planOf("vm.l[1]")).toEqual(planOf("vm.l"));
});

test("Pulumi's diff has only the edited field of a list, and the plan is the same", () => {
  const [old, now] = [{ l: [a, b] }, { l: [a, { ...b, size: 2 }] }];
  expect([...withItems(diffProperties(old, now, true), old, now).keys()]).toEqual(["l[1].size"]);
  const planOf = (path: string) =>
    build([step("Hypervisor", "n", { old, new: now, diff: { [path]: "input" } }), END]);
  expect(planOf("l[1].size")).toEqual(planOf("l"));
});

test("Pulumi's diff keeps a list whose order changes", () => {
  const [old, now] = [{ l: [a, b] }, { l: [b, a] }];
  expect([...withItems(diffProperties(old, now, true), old, now).keys()]).toEqual(["l"]);
});

const VOLUME = { vm: "kw1", name: "var", host: "hv1", image: "/i", sizeMiB: 8, onDelete: "retain" };

function created(type: string, inputs: object, found?: string, ...more: object[]) {
  const notices = JSON.stringify({ kind: "found", urn: urnOf(type, "x"), found });
  const creation = step(type, "x", { op: "create", old: null, new: { ...inputs } });
  return build([creation, ...more, END], { notices }).model;
}

test.each([
  ["nothing", "w", "a new empty disk of 8MiB"],
  ["kept", "w", "the existing image with its data, as a disk of 8MiB"],
  ["erased", "w", "a disk of 8MiB; all of its data is erased"],
  [undefined, undefined, "a new empty disk of 8MiB, unless the host has kept its image"],
])("a new volume of which the provider finds: %s", (found, wipe, text) => {
  const { volumes } = created("Volume", { ...VOLUME, wipe }, found);
  expect(volumes).toMatchObject([{ text, losesData: found === "erased" }]);
});

test("a renamed volume passes its image on", () => {
  const old = step("Volume", "old", { op: "delete", old: VOLUME, new: null });
  const { deletions } = created("Volume", VOLUME, "kept", old);
  expect(deletions).toMatchObject([{ fate: "Volume x takes over its image" }]);
});

test("a VM that only the state lacks is not new", () => {
  expect(created("MicroVm", a, "kept").machines).toMatchObject([{ effect: "import" }]);
});

test.each([
  ["create", "live"],
  ["delete", "nothing"],
])("a hypervisor stays if the plan is to %s its NixosSystem", (op, effect) => {
  const inputs = { old: { host: "hv1" }, new: { host: "hv1" } };
  const plan = { kind: "plan", urn: urnOf("NixosSystem", "hv1"), reason: "", packages: [] };
  const steps = [step("Hypervisor", "hv1", inputs), step("NixosSystem", "hv1", { op, ...inputs })];
  const notices = JSON.stringify({ ...plan, effect: "live" });
  expect(build([...steps, END], { notices }).model.machines).toMatchObject([{ effect }]);
});

test("the effect on a member is unknown if the preview ends before its K0sNode", () => {
  const events = [
    refresh("K0sNode", "a", { new: a }),
    step("MicroVm", "a", { op: "same", new: a }),
  ];
  expect(build(events).model.machines).toMatchObject([{ effect: "unknown" }]);
});
