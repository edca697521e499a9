/** The hash of a plan: what it covers, and what it does not. */
import { diffReviewedPlan } from "../../../../src/commands/plan/hash";
import { END, UNKNOWN, build, plain, planOf, refresh, said, secret, step, urnOf } from "./eventLog";
import { providerStep } from "./eventLog";

describe("the hash", () => {
  const hashOf = (events: object[], key?: string): string | undefined =>
    build([...events, END], {}, key).hash?.hash;
  const update = (value: unknown, more: object = {}): object =>
    step("MicroVm", "kw1", { old: { a: 0 }, new: { a: value }, diff: { a: "input" }, ...more });
  const same = step("MicroVm", "kw9", { op: "same" });

  test("does not depend on order, on what does not change, on messages or on drift", () => {
    const other = step("Volume", "v", { op: "create", new: { b: 1, a: 2 } });
    const reordered = step("Volume", "v", { op: "create", new: { a: 2, b: 1 } });
    const drift = step("NixClosure", "c", { diff: { paths: "output" } });
    const read = refresh("MicroVm", "kw1", { oldOutputs: { a: 1 }, newOutputs: { a: 2 } });
    expect(hashOf([update(1), other])).toBe(
      hashOf([read, said("warning", "now"), same, reordered, drift, update(1)]),
    );
  });

  test("does not cover the old values: another change may have been merged before", () => {
    expect(hashOf([update(1, { old: { a: 7 } })])).toBe(hashOf([update(1)]));
  });

  test("does not cover the commit and the place of a checkout, but its content", () => {
    const diff = { commit: "input", content: "input", directory: "input" } as const;
    const seed = (inputs: Record<string, unknown>, op: string): object =>
      step("GitSeed", "gitops", { op, old: {}, new: inputs, diff });
    const here = { commit: "a", content: "t", directory: "/here" };
    const there = { commit: "b", content: "t", directory: "/there" };
    const other = { ...here, content: "u" };
    for (const op of ["update", "create"]) {
      expect(hashOf([seed(here, op)])).toBe(hashOf([seed(there, op)]));
      expect(hashOf([seed(here, op)])).not.toBe(hashOf([seed(other, op)]));
    }
  });

  test("does not cover the key files of the provider, which have the path of the checkout", () => {
    const provider = (directory: string, op: string): object => {
      const inputs = { hosts: "{}", identityFiles: `["${directory}/id"]` };
      const diff = { hosts: "input", identityFiles: "input" } as const;
      return step("Site$pulumi:providers:microvm", "site", { op, old: {}, new: inputs, diff });
    };
    for (const op of ["update", "create"]) {
      expect(hashOf([provider("/here", op)])).toBe(hashOf([provider("/there", op)]));
    }
  });

  test("does not cover the path of a chart in the repository, but its version", () => {
    const seed = (directory: string, version: string, op: string): object => {
      const chart = { kind: "path", path: `${directory}/charts/gitea`, name: "gitea", version };
      const adopter = { name: "gitea", source: `${directory}/gitea.yaml:3`, faults: [directory] };
      const diff = { "chart.path": "input", "chart.version": "input" } as const;
      return step("Seed", "gitea", { op, old: {}, new: { chart, adopter }, diff });
    };
    for (const op of ["update", "create"]) {
      const here = hashOf([seed("/here", "1.0.0", op)]);
      expect(here).toBe(hashOf([seed("/there", "1.0.0", op)]));
      expect(here).not.toBe(hashOf([seed("/here", "1.0.1", op)]));
    }
  });

  test("does not cover the place of a checkout within a value that is added as a whole", () => {
    const adopted = (directory: string, name: string): object => {
      const adopter = { name, source: `${directory}/cilium.yaml:3` };
      return step("Seed", "cilium", { new: { adopter }, diff: { adopter: "input" } });
    };
    expect(hashOf([adopted("/here", "a")])).toBe(hashOf([adopted("/there", "a")]));
    expect(hashOf([adopted("/here", "a")])).not.toBe(hashOf([adopted("/here", "b")]));
  });

  test.each([
    ["create", { old: null }],
    ["same", {}],
    ["delete", { new: null }],
  ])("neither it nor the report depends on the cache of evaluations: %s", (op, parts) => {
    const provider = providerStep("default_1_2_1", { op, ...parts });
    expect(build([provider, update(1), END])).toEqual(build([update(1), END]));
  });

  test.each([
    ["command", "mine"],
    ["aws", "default_7_0_0"],
    ["microvm", "default"],
  ])("covers the provider %s %s", (of, name) => {
    const provider = providerStep(name, { op: "create", old: null }, of);
    expect(hashOf([provider, update(1)])).not.toBe(hashOf([update(1)]));
  });

  const protect = (op: string, isProtected: boolean): object =>
    step("Volume", "v", { op, protect: [false, isProtected] });
  const cases: [string, object[], object[]][] = [
    ["a value", [update(1)], [update(2)]],
    ["the type of a value", [update(1)], [update("1")]],
    ["a value that is not known", [update(1)], [update(UNKNOWN)]],
    ["an operation", [update(1)], [step("MicroVm", "kw1", { op: "delete", new: null })]],
    [
      "what happens to the data of a deleted volume",
      [step("Volume", "v", { op: "delete", old: { onDelete: "retain", image: "/a" }, new: null })],
      [step("Volume", "v", { op: "delete", old: { onDelete: "delete", image: "/a" }, new: null })],
    ],
    ["protect of a new resource", [protect("create", false)], [protect("create", true)]],
    ["protect alone", [protect("same", false)], [protect("same", true)]],
    ["protect beside another change", [update(1)], [update(1, { protect: [false, true] })]],
    ["a further path", [update(1)], [update(1, { diff: { a: "input", b: "input" } })]],
    ["a further resource", [update(1)], [update(1), step("Volume", "v", { op: "create" })]],
    [
      "an input of something new",
      [step("Volume", "v", { op: "create", new: { sizeMiB: 1 } })],
      [step("Volume", "v", { op: "create", new: { sizeMiB: 2 } })],
    ],
  ];
  test.each(cases)("changes with %s", (_, a, b) => {
    expect(hashOf(a)).not.toBe(hashOf(b));
  });

  test("covers secrets by a keyed hash", () => {
    const urn = urnOf("MicroVm", "kw1");
    const hashWith = (value: unknown, key?: string): string | undefined =>
      build([update([secret()]), END], { plan: planOf({ [urn]: { a: [plain(value)] } }) }, key).hash
        ?.hash;
    expect(hashWith("one", "key")).toBe(hashWith("one", "key"));
    expect(hashWith("one", "key")).not.toBe(hashWith("two", "key"));
    expect(hashWith("one", "key")).not.toBe(hashWith("one", "other key"));
    expect(hashWith("one")).toBe(hashWith("two"));
  });

  test("a difference names what is new, changed and gone", () => {
    const create = step("Volume", "v", { op: "create" });
    const reviewed = build([update(1), create, END]).hash;
    const now = build([update(2), step("NixClosure", "c", { op: "create" }), END]).hash;
    if (reviewed === undefined || now === undefined) throw new Error("no hash");
    const known = [urnOf("MicroVm", "kw1"), urnOf("NixClosure", "c"), urnOf("Volume", "v")];
    expect(diffReviewedPlan(reviewed.entries, now, known)).toEqual({
      added: [urnOf("NixClosure", "c")],
      changed: [urnOf("MicroVm", "kw1")],
      removed: [urnOf("Volume", "v")],
      unnamed: 0,
      unnamedPvcs: 0,
    });
  });
});

test.each(["create", "update"])("%s: the inputs of the memory warning are not covered", (op) => {
  const of = (more: object, diff: object) => {
    const parts = { op, new: { nic: "a", ...more }, diff: { nic: "input" as const, ...diff } };
    return build([step("Hypervisor", "hv1", parts), END]).hash?.hash;
  };
  const diff = { memoryLimitMiB: "input", "stoppedVms[0]": "input" };
  expect(of({ memoryLimitMiB: 1, stoppedVms: ["a"] }, diff)).toBe(of({}, {}));
  expect(of({ nic: "b" }, {})).not.toBe(of({}, {}));
});
