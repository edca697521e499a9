/** The first line of a plan. golden.test.ts has those of recorded previews. */
import { planHeadline } from "../../../../../src/commands/plan/report/headline";
import { formatPlanSummary } from "../../../../../src/commands/plan/report/text";
import { makeStdioTerminal } from "../../../../../src/commands/terminal/terminal";
import { NO_CLUSTER_YET_NOTE } from "../../../../../src/contract/fluxPlanText";
import { END, build, step, urnOf } from "../eventLog";

const terminal = { ...makeStdioTerminal(), paint: (_: string, text: string): string => text };

const created = (type: string, name: string, inputs: Record<string, unknown> = {}): object =>
  step(type, name, { op: "create", old: null, new: inputs });
const deleted = (type: string, name: string, inputs: Record<string, unknown> = {}): object =>
  step(type, name, { op: "delete", old: inputs, new: null });
const vm = (name: string) => ({ name, host: "hv1" });
const volume = { vm: "kw1", name: "var", host: "hv1", sizeMiB: 1024 };

function firstPlan(action: string): string {
  const changes = ["a", "b"].map((object) => ({ action: "create", object, details: [] }));
  const kustomizations = [{ name: "k", held: "", changes }];
  const steps = [{ action, names: ["kc1"], text: "kc1 begins", blockers: [] }];
  const ofCluster = { name: "c", steps, unread: "", remark: "", interruption: "" };
  const notices = [
    { kind: "cluster", urn: urnOf("K0sCluster", "cluster"), ...ofCluster },
    {
      kind: "flux",
      urn: "",
      isPushed: true,
      losses: [],
      kustomizations,
      unread: [NO_CLUSTER_YET_NOTE],
    },
  ];
  const events = [
    created("Hypervisor", "hv1", { host: "hv1" }),
    ...["kc1", "kw1"].map((name) => created("MicroVm", name, vm(name))),
    created("Volume", "kw1-var", volume),
    created("K0sCluster", "cluster"),
    ...["cilium", "gitea", "openebs"].map((name) => created("Seed", name, { releaseName: name })),
    created("FluxControllers", "flux"),
    END,
  ];
  const { model } = build(events, {
    notices: notices.map((one) => JSON.stringify(one)).join("\n"),
  });
  return formatPlanSummary(model, { hash: "" }, terminal);
}

test("a first plan says what is made, and nothing that sounds like a fault", () => {
  const text = firstPlan("found");
  expect(text.split("\n")[0]).toBe(
    "site/prod: 2 new VMs, a new cluster, 4 new add-ons, Flux creates 2 objects",
  );
  expect(text).toContain("\nuse host hv1: it is checked, and keeps its system");
  expect(text).not.toMatch(/create hv1|not in the plan/);
});

test("a cluster that is taken over can have objects that the plan lacks", () => {
  expect(firstPlan("resume")).toMatch(/^.* Flux creates 2 objects and may change more\n/);
});

const sameVm = step("MicroVm", "kw1", { op: "same", old: vm("kw1"), new: vm("kw1") });
const grown = {
  old: volume,
  new: { ...volume, sizeMiB: 2048 },
  diff: { sizeMiB: "input" },
} as const;
const values = { old: { values: 1 }, new: { values: 2 }, diff: { values: "input" } } as const;

test.each([
  ["1 new volume", [sameVm, created("Volume", "kw1-var", volume)]],
  ["1 volume changes", [sameVm, step("Volume", "kw1-var", grown)]],
  ["1 new host, nothing restarts", [created("Hypervisor", "hv2", { host: "hv2" })]],
  [
    "1 host gets a new system",
    ["Hypervisor", "NixosSystem"].map((type) => created(type, "hv2", { host: "hv2" })),
  ],
  ["1 host is released", [deleted("Hypervisor", "hv2", { host: "hv2" })]],
  ["1 add-on changes", [step("Seed", "cilium", values)]],
  ["1 add-on leaves the site", [deleted("Seed", "cilium")]],
  ["the cluster ends", [deleted("K0sCluster", "cluster"), deleted("Seed", "cilium")]],
  ["1 resource is deleted", [deleted("LoadBalancer", "pool")]],
  [
    "1 VM is removed, 1 new VM, data lost in 1 volume",
    [
      created("MicroVm", "kw2", vm("kw2")),
      ...["MicroVm", "NixClosure", "K0sNode"].map((type) => deleted(type, "kw1", vm("kw1"))),
      deleted("Volume", "kw1-var", { ...volume, onDelete: "delete" }),
    ],
  ],
])("%s", (expected, events) => {
  expect(planHeadline(build([...events, END]).model)).toBe(expected);
});
