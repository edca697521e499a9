/** The line of a preview for a changed closure. */
import { explainClosureChange } from "../../../../../src/provider/resources/nixClosure";

const path = (name: string): string => `/nix/store/${"0".repeat(32)}-${name}`;
const root = (name: string) => ({ drvPath: path(`${name}.drv`), outPath: path(name) });
const wanted = {
  host: "hv1",
  machineId: "0".repeat(32),
  name: "kw1",
  roots: { closureInfo: root("info2"), runner: root("runner2"), toplevel: root("system2") },
  build: "operator" as const,
  packages: { hello: "2.13" },
};
const before = {
  ...wanted,
  roots: { ...wanted.roots, runner: root("runner1") },
  packages: { hello: "2.12" },
};
const state = (runner: string) => ({
  paths: { closureInfo: path("info2"), runner: path(runner), toplevel: path("system2") },
  ownership: "owned",
});

test("shows the packages, and no store path", () => {
  expect(explainClosureChange(wanted, state("runner1"), before)).toBe(
    "kw1: packages: hello 2.12 -> 2.13",
  );
});

test("shows nothing if no package changed, or if one side has none recorded", () => {
  const old = state("runner1");
  expect(
    explainClosureChange(wanted, old, { ...before, packages: wanted.packages }),
  ).toBeUndefined();
  expect(explainClosureChange(wanted, old, { ...before, packages: {} })).toBeUndefined();
  expect(explainClosureChange(wanted, old, undefined)).toBeUndefined();
  expect(explainClosureChange({ ...wanted, packages: {} }, old, before)).toBeUndefined();
  expect(explainClosureChange(wanted, state("runner2"), before)).toBeUndefined();
});

test("shows a closure that the host has lost", () => {
  expect(explainClosureChange(wanted, undefined, wanted)).toBe(
    "kw1: its closure is restored on hv1",
  );
});
