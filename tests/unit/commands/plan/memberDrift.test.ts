/** A rolling change outdates the state of a member's `MicroVm`. That is not drift. */
import { END, build, refresh, step } from "./eventLog";

const OLD = { runner: "/a", booted: "/a", running: true, stale: false, ownership: "owned" };
const NEW = { ...OLD, runner: "/b", booted: "/b" };
const NODE = { runner: "/b", running: true, stale: false, pending: "" };

function driftOfVm(found: object, nodeNow: object = NODE): string[] {
  const { model } = build([
    refresh("MicroVm", "kw1", { oldOutputs: OLD, newOutputs: { ...found } }),
    refresh("K0sNode", "kw1", { oldOutputs: NODE, newOutputs: { ...nodeNow } }),
    step("MicroVm", "kw1", { op: "same" }),
    END,
  ]);
  return model.drift.filter(({ resource }) => resource.includes("MicroVm")).map(({ path }) => path);
}

test("what its K0sNode has recorded is no drift of a VM", () => {
  expect(driftOfVm(NEW)).toEqual([]);
});

test("an output that only repeats an input is no drift", () => {
  const { model } = build([
    refresh("MicroVm", "web", { oldOutputs: { hardware: "a" }, newOutputs: { hardware: "b" } }),
    END,
  ]);
  expect(model.drift).toEqual([]);
});

test.each(["MicroVm", "Volume"])("a %s has no drift when the site drops movedFrom", (type) => {
  const read = refresh(type, "web", { oldOutputs: { movedFrom: "hv1" }, newOutputs: {} });
  expect(build([read, END]).model.drift).toEqual([]);
});

test("everything else remains drift", () => {
  expect(driftOfVm({ ...NEW, ownership: "missing" })).toEqual(["ownership"]);
  expect(driftOfVm({ ...NEW, running: false })).toContain("running");
  expect(driftOfVm({ ...NEW, runner: "/c" })).toContain("runner");
  expect(driftOfVm(NEW, { ...NODE, pending: "restart" })).toContain("booted");
});

describe("a VM that has restarted", () => {
  const waiting = { ...OLD, runner: "/b", system: "/old", stale: true };
  const paths = (found: object): string[] =>
    build([
      refresh("MicroVm", "web", { oldOutputs: waiting, newOutputs: { ...waiting, ...found } }),
      END,
    ]).model.drift.map(({ path }) => path);

  test("has no drift if it has booted what the last up installed", () => {
    expect(paths({ booted: "/b", system: "/new", stale: false })).toEqual([]);
  });

  test("has drift if it runs anything else", () => {
    expect(paths({ booted: "/c" })).toEqual(["booted"]);
    expect(paths({ booted: "/b", system: "/other" })).toEqual(["booted", "system"]);
  });
});

test("a list that has drifted is named once, by its items", () => {
  const outputs = { changed: ["DaemonSet agent"] };
  const { model } = build([
    refresh("Backups", "pvcs", { oldOutputs: { changed: [] }, newOutputs: outputs }),
    step("Backups", "pvcs", { oldOutputs: outputs, diff: { changed: "output" } }),
    END,
  ]);
  expect(model.drift).toMatchObject([{ path: "changed[0]", isConsequence: false }]);
});
