/** The result of a preview on a terminal, which people review before `apply --hash`. */
import { isMessageInPlan } from "../../../../../src/commands/deploy/deploy";
import { ProgressTracker } from "../../../../../src/commands/plan/progress/tracker";
import { renderPlanOverview } from "../../../../../src/commands/plan/report/overview";
import { formatPlanSummary } from "../../../../../src/commands/plan/report/text";
import { makeStdioTerminal } from "../../../../../src/commands/terminal/terminal";
import { fluxPlanLines } from "../../../../../src/contract/fluxPlanText";
import { END, build, commandStep, logOf, said, step, urnOf } from "../eventLog";

const paint = (style: string, text: string): string => `<${style}>${text}`;
const terminal = { ...makeStdioTerminal(), paint };

const linesOf = (...events: object[]): string[] =>
  formatPlanSummary(build([...events, END]).model, { hash: "h" }, terminal).split("\n");

test("an erased volume is red, also if its VM stays as it is", () => {
  const volume = { vm: "kw1", name: "osd", host: "hv1" };
  const erased = step("Volume", "kw1-osd", {
    old: volume,
    new: { ...volume, wipe: "now" },
    diff: { wipe: "input" },
  });
  expect(linesOf(erased)).toEqual([
    "<red>site/prod: data lost in 1 volume",
    "Resources: 1 to update",
    "<red>data lost kw1.osd: all of its data is erased",
    "plan h",
  ]);
});

test("the user's own resources are named", () => {
  const lines = linesOf(
    commandStep("a", { op: "create", old: null }),
    commandStep("b", { old: { create: "x" }, new: { create: "y" }, diff: { create: "input" } }),
    commandStep("c", { op: "same" }),
  );
  expect(lines.slice(2, -1)).toEqual([
    "create command:local:Command a",
    "update command:local:Command b: create",
  ]);
});

test("a warning of several resources is one line", () => {
  const warnings = ["hv1", "hv2"].map((host) =>
    said("warning", `${host}: kvm: none`, urnOf("Hypervisor", host)),
  );
  const same = step("Hypervisor", "hv1", { op: "same" });
  expect(linesOf(same, ...warnings)).toEqual([
    "<green>site/prod: no changes",
    "Resources: 1 unchanged",
    "<yellow>warning Hypervisor hv1, Hypervisor hv2: kvm: none",
    "plan h",
  ]);
});

test.each([
  ["retain", "1 volume is kept", "1 to keep unmanaged", "keep"],
  ["trash", "1 volume goes to the trash", "1 to delete", "<yellow>delete"],
  ["delete", "data lost in 1 volume", "1 to delete", "<red>delete"],
])("a removed volume with onDelete: %s is %s", (onDelete, title, counts, word) => {
  const removed = step("Volume", "a", { op: "delete", old: { onDelete, image: "/i" }, new: null });
  expect(linesOf(removed)).toEqual([
    expect.stringContaining(title),
    `Resources: ${counts}`,
    expect.stringContaining(`${word} Volume a: the image /i`),
    "plan h",
  ]);
  expect(build([removed, END]).model).toMatchObject({ counts: { delete: 1 }, deletions: [{}] });
});

test("each new add-on is named, also in the comment", () => {
  const seed = (op: string, releaseName: string, chart: object): object =>
    step("Seed", releaseName, { op, new: { releaseName, namespace: "n", chart } });
  const events = [
    seed("create", "gitea", { url: "oci://r/gitea", version: "2" }),
    seed("same", "openebs", {}),
    step("FluxControllers", "flux", { op: "create", new: { namespace: "f" } }),
    seed("create", "cilium", { url: "https://r", name: "cilium", version: "1" }),
  ];
  expect(linesOf(...events).slice(2, -1)).toEqual([
    "new add-on cilium: chart cilium 1 in namespace n",
    "new add-on flux: its controllers in namespace f",
    "new add-on gitea: chart oci://r/gitea 2 in namespace n",
  ]);
  expect(renderPlanOverview(build([...events, END]).model)).toContain(
    "add-ons (3)**: `cilium`, `flux`, `gitea`",
  );
});

test("a new VM has its host, its address and its size", () => {
  const hardwareParts = { vcpu: "2", memory: "7168 MiB" };
  const inputs = { name: "a", host: "hv1", address: "192.0.2.9", hardwareParts };
  expect(linesOf(step("MicroVm", "a", { op: "create", new: inputs }))).toContain(
    "create a: on hv1 at 192.0.2.9, with 2 vCPU and 7GiB",
  );
});

test("the run shows only the warnings that the plan lacks", () => {
  const warning = (text: string): object => said("warning", text, urnOf("Hypervisor", "hv1"));
  const { model } = build([warning("old"), END]);
  const tracker = new ProgressTracker(String, {
    planned: [],
    isKnown: (message) => isMessageInPlan(model, message),
  });
  const shown = tracker.read(`${logOf(warning("old"), warning("new"))}\n`);
  expect(shown).toEqual(["warning Hypervisor hv1: new"]);
});

test("the objects of Flux take one line, unless they are deleted", () => {
  const objects = ["Namespace flux-system", "Service flux-system/source-controller", "Namespace a"];
  const lines = (action: "create" | "delete"): string[] => {
    const changes = objects.map((object) => ({ action, object, details: [] }));
    const kustomizations = [{ name: "k", held: "", changes }];
    return fluxPlanLines({ isPushed: true, losses: [], unread: [], kustomizations }).slice(2);
  };
  expect(lines("create")).toEqual([
    "    create Namespace a",
    "    create 2 objects of Flux itself",
  ]);
  expect(lines("delete")).toHaveLength(3);
});
