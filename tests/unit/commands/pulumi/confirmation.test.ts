/** Which losses of a plan its `up` may cause. */
import { formatPlanSummary } from "../../../../src/commands/plan/report/text";
import { renderPlanOverview } from "../../../../src/commands/plan/report/overview";
import { hasUnconfirmedLoss } from "../../../../src/commands/pulumi/confirmation";
import { END, build, step, urnOf } from "../plan/eventLog";

const lines = (...notices: object[]): string =>
  notices.map((one) => JSON.stringify(one)).join("\n");
const leaves = (name: string, onDelete: string): object =>
  step("Volume", name, { op: "delete", old: { onDelete }, new: null });

test("each deletion has the fate of its image, and the file that the refresh has found", () => {
  const notices = lines({ kind: "image", urn: urnOf("Volume", "a"), identity: "1:2:3" });
  const restart = step("MicroVm", "b", { new: { restart: "1" }, diff: { restart: "input" } });
  const { confirmation } = build([leaves("a", "delete"), leaves("c", "retain"), restart, END], {
    notices,
  });
  expect(confirmation).toMatchObject({ wipes: {}, erasures: {} });
  expect(confirmation.removals).toEqual({
    [urnOf("Volume", "a")]: { onDelete: "delete", image: "1:2:3" },
    [urnOf("Volume", "c")]: { onDelete: "retain" },
  });
});

test("only a volume that the plan shows as erased may be wiped", () => {
  const wiped = (name: string): object =>
    step("Volume", name, { new: { wipe: name }, diff: { wipe: "input" } });
  const notices = lines(
    { kind: "found", urn: urnOf("Volume", "a"), found: "erased" },
    { kind: "found", urn: urnOf("Volume", "b"), found: "kept" },
  );
  const { confirmation } = build([wiped("a"), wiped("b"), END], { notices });
  expect(confirmation.wipes).toEqual({ [urnOf("Volume", "a")]: "a" });
});

test("the basis has the reports of all sites, and what the plan creates", () => {
  const notices = lines(
    { kind: "basis", urn: "", sources: { one: "1" }, resources: ["recorded"] },
    { kind: "basis", urn: "", sources: { two: "2" }, resources: ["recorded"] },
    { kind: "basis", urn: "", fluxDeletions: ["claim"] },
  );
  const created = step("MicroVm", "a", { op: "create", old: null });
  expect(build([created, END], { notices }).confirmation.basis).toEqual({
    sources: { one: "1", two: "2" },
    resources: ["recorded", urnOf("MicroVm", "a")],
    fluxDeletions: ["claim"],
  });
});

test("only the cause of a failure tells a refused loss", () => {
  const failure = { kind: "failure", urn: "", host: "hv1", what: "unconfirmed" };
  expect(hasUnconfirmedLoss(lines({ ...failure, cause: "unconfirmed" }))).toBe(true);
  expect(hasUnconfirmedLoss(lines({ ...failure, cause: "input" }))).toBe(false);
});

test("a PVC that goes with its pod is in the plan, in its hash and in the confirmation", () => {
  const loss = { name: "shop/data", uid: "1", volume: "pvc-1", isErased: true, node: "kw2" };
  const planOf = (...losses: object[]) => {
    const notices = lines(...losses.map((one) => ({ kind: "claimLoss", urn: "", loss: one })));
    return build([step("MicroVm", "a", { op: "create", old: null }), END], { notices });
  };
  const { model, confirmation } = planOf(loss);
  expect(confirmation.claims).toMatchObject([{ uid: "1", isErased: true }]);
  const said = /PVC shop\/data is being deleted.*pvc-1 is erased.*\n.*reattach shop\/data/;
  const summary = formatPlanSummary(model, { hash: "" }, { paint: (_, text) => text });
  expect(summary).toContain("data lost in 1 PVC");
  expect(summary).toMatch(said);
  expect(renderPlanOverview(model)).toMatch(said);
  const plans = [planOf(), planOf(loss), planOf({ ...loss, isErased: false })];
  expect(new Set(plans.map(({ hash }) => hash?.hash)).size).toBe(3);
});
