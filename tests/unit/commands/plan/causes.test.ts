/** Each cause once, at its object, in the words of the site file. */
import { problemsOfUp } from "../../../../src/commands/plan/build";
import { formatFailedRun } from "../../../../src/commands/plan/report/failure";
import { changeDetailsBlock, driftTable } from "../../../../src/commands/plan/report/sections";
import {
  siteKeyForProperty,
  fullSiteKeyForProperty,
} from "../../../../src/contract/changes/siteWords";
import { END, build, logOf, plain, planOf, refresh, said, step, urnOf } from "./eventLog";

const WHAT = "hv2 (192.0.2.12:22): cannot be reached: timeout";
const notice = (type: string, name: string, more: object = {}): string =>
  JSON.stringify({
    ...{ kind: "failure", urn: urnOf(type, name), host: "hv2", cause: "unreachable" },
    ...{ what: WHAT, remedy: "Check it.", ...more },
  });
const error = (type: string, name: string, text = "see the warning"): object =>
  said("error", text, urnOf(type, name));

test("an unreachable host is one problem of its Hypervisor, and no warning", () => {
  const notices = ["NixosSystem", "Hypervisor"].map((type) => notice(type, "hv2")).join("\n");
  const warning = said("warning", `${WHAT}\n  Check it.`, urnOf("Hypervisor", "hv2"));
  const { model } = build([warning, error("NixosSystem", "hv2"), END], { notices, exitCode: 1 });
  expect(model.problems).toEqual([
    { resource: "Hypervisor hv2", text: WHAT, remedy: "Check it.", others: 0 },
  ]);
  expect(model.warnings).toEqual([]);
});

test("the drift of a cluster does not repeat the cause in its warning", () => {
  const cause = "kc1: timed out while waiting for an SSH server's greeting";
  const { model } = build([
    refresh("K0sCluster", "cluster", {
      oldOutputs: { unavailable: {} },
      newOutputs: { unavailable: { kc1: cause } },
    }),
    said("warning", `its disks were not read: ${cause}`, urnOf("K0sCluster", "cluster")),
    END,
  ]);
  expect(model.drift).toHaveLength(1);
  expect(JSON.stringify(model).split(cause)).toHaveLength(2);
});

test("a host in maintenance and a fault of Check are one problem each, in any order", () => {
  const closed = { cause: "maintenance", what: "hv2 is in maintenance" };
  const notices = [notice("Volume", "a", closed), notice("NixClosure", "a", closed)].join("\n");
  const moved = (type: string): object =>
    error(type, "b", `microvm:index:${type} resource 'b' has a problem: vms.b.hypervisor: no`);
  const errors = [
    moved("Volume"),
    error("Volume", "a"),
    moved("NixClosure"),
    error("NixClosure", "a"),
  ];
  for (const events of [errors, [...errors].reverse()]) {
    expect(build([...events, END], { notices, exitCode: 1 }).model.problems).toMatchObject([
      { resource: "NixClosure a", text: "hv2 is in maintenance", others: 1 },
      { resource: "NixClosure b", text: "vms.b.hypervisor: no", others: 1 },
    ]);
  }
});

test("a failed up ends with its cause and the remedy, without the secrets of its plan", () => {
  const what = "hv2: kw2 did not start with hunter2-canary";
  const problems = problemsOfUp({
    events: logOf(error("MicroVm", "kw2"), said("error", "update failed"), END),
    notices: notice("MicroVm", "kw2", { cause: "guest", what }),
    plan: planOf({ [urnOf("MicroVm", "kw2")]: { restart: plain("hunter2-canary") } }),
    stderr: "",
    exitCode: 1,
  });
  expect(
    formatFailedRun(problems, (text) => text)
      .split("\n")
      .slice(1),
  ).toEqual(["failed MicroVm kw2: hv2: kw2 did not start with [secret]", "  Check it."]);
});

test("details and drift have the keys of the site, and the model keeps its paths", () => {
  const wants = (memoryMiB: number): Record<string, unknown> => ({
    wants: [{ name: "kw1", memoryMiB }],
  });
  const { model } = build([
    refresh("Volume", "v", { oldOutputs: { sizeMiB: 64 }, newOutputs: { sizeMiB: 80 } }),
    step("Hypervisor", "hv1", { old: wants(192), new: wants(256), diff: { wants: "input" } }),
    step("MicroVm", "kw1", {
      old: { address: "a" },
      new: { address: "b" },
      diff: { address: "input" },
    }),
    END,
  ]);
  const text = changeDetailsBlock(model).items.join("");
  expect(text).toContain("- `vms.kw1.memory`: `192 MiB` → `256 MiB`");
  expect(text).toContain("- `ip`: `a` → `b`");
  expect(driftTable(model.drift, "").items.join("")).toMatch(/size.*64 MiB.*80 MiB/);
  expect(model.drift).toMatchObject([{ path: "sizeMiB", siteKey: "size", observed: "80" }]);
});

test.each([
  ["K0sNode", "vm.hardwareParts.memory", "memory", "vms.a.memory"],
  ["K0sNode", "vm.startTimeoutSeconds", "startTimeout", "vms.a.startTimeout"],
  ["K0sNode", "address", "ip", "vms.a.ip"],
  ["K0sNode", "labels.sizeMiB", "labels.sizeMiB", "vms.a.labels.sizeMiB"],
  ["MicroVm", "memoryTargetMiB", "memoryTarget", "vms.a.memoryTarget"],
  ["Volume", "sizeMiB", "size", "vms.b.volumes.a.size"],
  ["NixosSystem", "bootTimeoutSeconds", "system.bootTimeout", "hypervisors.h.system.bootTimeout"],
  ["K0sCluster", "podNetwork", "network.pods", "cluster.network.pods"],
  ["K0sCluster", "members.c1.address", "vms.c1.ip", "vms.c1.ip"],
  ["Seed", "values.timeoutSeconds", "values.timeoutSeconds", undefined],
])("%s %s is %s", (type, path, key, whole) => {
  expect(siteKeyForProperty(type, path)).toBe(key);
  expect(fullSiteKeyForProperty(type, path, { host: "h", name: "a", vm: "b" })).toBe(whole);
});
