/** The plan of the cluster in a preview: in the model, the comment and on a terminal. */
import type { ClusterPlan, ClusterStep } from "../../../../../src/contract/notices";
import { planComment } from "../../../../../src/commands/plan/report/comment";
import { formatPlanSummary } from "../../../../../src/commands/plan/report/text";
import { makeStdioTerminal } from "../../../../../src/commands/terminal/terminal";
import { END, build, refresh, said, step, urnOf } from "../eventLog";

const RUN = {
  stack: "site/prod",
  commit: "",
  jobUrl: "",
  command: "pulumi-microvm preview",
  hash: "",
  ignoresSecrets: false,
};
const FIRST_LINES = 25;
const terminal = { ...makeStdioTerminal(), paint: (_: string, text: string): string => text };

const NODES = Array.from({ length: 20 }, (_, index) =>
  step("K0sNode", `kw${index}`, { op: "delete", old: {}, new: null }),
);

function modelOf(plan: Partial<ClusterPlan> | undefined, events: object[] = []) {
  const cluster = { name: "prod", steps: [], interruption: "", unread: "", remark: "", ...plan };
  const urn = urnOf("K0sCluster", "cluster");
  const notices = plan === undefined ? "" : JSON.stringify({ kind: "cluster", urn, ...cluster });
  return build([...events, END], { notices }).model;
}

const leaves: ClusterStep = { action: "leave", names: ["kw1"], text: "kw1 leaves", blockers: [] };
const blocked: ClusterStep = {
  action: "join",
  names: ["kc3"],
  text: "kc3 joins",
  blockers: ["etcd has no quorum; start the controllers that are down"],
};

test("without a cluster that changes, nothing is said of one", () => {
  const model = modelOf(undefined);
  expect(model).not.toHaveProperty("cluster");
  expect(planComment(model, RUN)).not.toMatch(/cluster/i);
});

test("what blocks, leaves or interrupts is within the first lines, beside many deletions", () => {
  const interruption = "k0s restarts on kc1, without a quorum meanwhile";
  const unread = "The API does not answer: the plan assumes the recorded workers.";
  const model = modelOf({ steps: [leaves, blocked], interruption, unread }, NODES);
  const text = planComment(model, RUN);
  const head = text.split("\n").slice(0, FIRST_LINES).join("\n");
  expect(head).toMatch(
    /^## .*1 VM leaves the cluster.*a blocked step of the cluster, an interruption of the API\n/,
  );
  expect(head).toContain("blocked**: `kc3: etcd has no quorum; start the controllers");
  expect(head).toContain(`can be unavailable**: \`${interruption}\``);
  expect(head).toContain(`was not read**: \`${unread}\``);
  expect(head).toContain("- **Members that leave the cluster (1)**: `kw1`");
  expect(head).toContain("- **Deleted (20)**");
  expect(text).toContain("### Cluster `prod`");
  expect(text).toContain("2. **blocked**: `kc3 joins`\n   - `etcd has no quorum; start");
});

test("a change that is blocked is in the headline", () => {
  const change: ClusterStep = { ...blocked, action: "change", text: "kc3 changes" };
  const text = planComment(modelOf({ steps: [change] }), RUN);
  expect(text.split("\n")[0]).toContain("a blocked step of the cluster");
});

test("a live switch that restarts k0s is in the headline", () => {
  const inputs = { name: "kw1", host: "hv1" };
  const reason = "the system changes; k0s restarts, drained first";
  const plan = { kind: "plan", effect: "k0sRestart", reason, packages: [] };
  const notices = JSON.stringify({ ...plan, urn: urnOf("K0sNode", "kw1") });
  const update = step("K0sNode", "kw1", { old: inputs, new: inputs, diff: { closure: "input" } });
  const same = step("MicroVm", "kw1", { op: "same", old: inputs, new: inputs });
  const { model } = build([same, update, END], { notices });
  const text = planComment(model, RUN);
  expect(text).toMatch(/^## `site\/prod`: k0s restarts on 1 VM\n/);
  expect(text).toContain("- **Members on which k0s restarts (1)**: `kw1`\n");
  expect(text).toContain(`| \`kw1\` on \`hv1\` | **live switch** | \`${reason}\` |`);
  expect(formatPlanSummary(model, RUN, terminal)).toContain(`live switch kw1: ${reason}`);
});

test("the steps are in the model and on a terminal", () => {
  const model = modelOf({ steps: [leaves, blocked], remark: "A remark." });
  expect(model.cluster?.steps.map(({ text }) => text)).toEqual(["kw1 leaves", "kc3 joins"]);
  expect(formatPlanSummary(model, RUN, terminal)).toContain(
    "cluster prod:\n  1. kw1 leaves\n  2. kc3 joins\n" +
      "     blocked: etcd has no quorum; start the controllers that are down\n" +
      "cluster prod: A remark.",
  );
});

test("the hash of a plan, which `apply --hash` takes, is at the end on a terminal", () => {
  const model = modelOf(undefined);
  const hash = "ea7ac5a2a447".repeat(5);
  expect(formatPlanSummary(model, { hash }, terminal).split("\n").at(-1)).toBe(`plan ${hash}`);
  expect(formatPlanSummary(model, { hash: "" }, terminal)).not.toContain("plan");
});

test("a cluster that does not answer is one problem, not one for each hypervisor", () => {
  const what = "prod: no controller of the cluster answers";
  const notices = ["kw1", "kw2"].map((name) => {
    const failure = { kind: "failure", urn: urnOf("K0sNode", name), host: "cluster prod" };
    return JSON.stringify({ ...failure, cause: "unreachable", what });
  });
  const urn = urnOf("K0sNode", "kw1");
  const away = `${what}\n  An up fails until the cluster answers.`;
  const events = [
    refresh("K0sNode", "kw1", { initErrors: [what] }),
    said("warning", `Refreshed resource is in an unhealthy state:\n* ${what}`, urn),
    step("K0sNode", "kw1", {}),
    said("warning", away, urn),
  ];
  const { model } = build([...events, END], { notices: notices.join("\n") });
  expect(model.unread).toMatchObject([
    { host: "cluster prod", resources: ["K0sNode kw1", "K0sNode kw2"] },
  ]);
  expect(model.warnings).toMatchObject([{ resource: "K0sNode kw1", text: away }]);
  const text = planComment(model, RUN);
  expect(text).toMatch(/^## `site\/prod`: 2 resources not read, needs attention/);
  expect(text).toContain(`- **Not read: \`cluster prod\`** (\`${what}\`), so the real state`);
  const summary = formatPlanSummary(model, RUN, terminal);
  expect(summary).toContain("not read cluster prod: unknown: ");
  expect(summary.split(what)).toHaveLength(2);
});
