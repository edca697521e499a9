/** The plan of Flux, and warnings about what runs, in the terminal and in the comment. */
import type { PreviewResult } from "../../../../../src/commands/plan/build";
import { planComment, renderFullPlanReport } from "../../../../../src/commands/plan/report/comment";
import { MAX_COMMENT_BYTES } from "../../../../../src/commands/plan/report/cut";
import { formatPlanSummary } from "../../../../../src/commands/plan/report/text";
import { makeStdioTerminal } from "../../../../../src/commands/terminal/terminal";
import type { FluxAction, FluxChange, FluxPlan } from "../../../../../src/contract/fluxPlan";
import { END, build, said, step, urnOf } from "../eventLog";

const urn = urnOf("GitSeed", "git");
const SAME = step("GitSeed", "git", { op: "same" });
const RUN = { stack: "", commit: "", jobUrl: "", command: "c", hash: "", ignoresSecrets: false };
const terminal = {
  ...makeStdioTerminal(),
  paint: (style: string, text: string) => `<${style}>${text}`,
};

const change = (action: FluxAction, object: string, ...details: string[]): FluxChange => ({
  action,
  object,
  details,
});
const loss = (name: string) => ({ object: `PersistentVolumeClaim shop/${name}`, why: "with shop" });
const EMPTY = { losses: [], kustomizations: [], unread: [] };
const PLAN: FluxPlan = {
  isPushed: true,
  losses: [loss("db")],
  kustomizations: [
    { name: "f/apps", held: "", changes: [change("delete", "Namespace shop")] },
    { name: "f/base", held: "suspended", changes: [change("change", "HelmRelease a/b", "1 -> 2")] },
  ],
  unread: ["f/other: no access"],
};

function previewOf(plan: Partial<FluxPlan>, ...events: object[]): PreviewResult {
  const notices = JSON.stringify({ kind: "flux", urn, ...PLAN, ...plan });
  return build([SAME, ...events, END], { notices });
}
const linesOf = ({ model }: PreviewResult): string[] =>
  formatPlanSummary(model, RUN, terminal).split("\n");

test("the plan shows once, with its losses first, although no resource changes", () => {
  const preview = previewOf({});
  expect(preview.model.flux).toEqual(PLAN);
  expect(linesOf(preview)).toEqual([
    "<red>site/prod: data lost in 1 Kubernetes object, " +
      "Flux deletes 1 object, changes 1 object and may change more",
    "Resources: 1 unchanged. Objects of Flux: 1 to delete, 1 to change",
    "<red>data lost: Flux deletes PersistentVolumeClaim shop/db (with shop)",
    "Flux makes these changes after the push:",
    "  Kustomization f/apps",
    "    delete Namespace shop",
    "  Kustomization f/base (on hold: suspended)",
    "    change HelmRelease a/b",
    "      1 -> 2",
    "not in the plan of Flux: f/other: no access",
  ]);
});

test("the comment of a refused preview has the plan", () => {
  const text = planComment(previewOf({ isPushed: false }, said("error", "no", urn)).model, RUN);
  expect(text).toMatch(/blocked by 1 problem, data lost[^#]*shop\/db[^#]*Namespace shop/);
  expect(text).toContain("when its Git server has the commit");
  expect(text).toContain("| `f/base` | **on hold** |  | `suspended` |");
  expect(text).toContain("- `f/other: no access`");
});

test("a wholly new Kustomization is summed up, but not its PVCs or the bucket's keys", () => {
  const creating = (name: string, ...objects: string[]) => ({
    name,
    held: "",
    changes: objects.map((object) => change("create", object)),
  });
  const preview = previewOf({
    ...EMPTY,
    kustomizations: [
      creating("f/root", "Kustomization f/new", "Kustomization f/heir"),
      creating("f/new", "PersistentVolumeClaim a/db", "Secret a/claim-backups", "Service a/db"),
      { name: "f/heir", held: "", changes: [change("move", "Service b/web")] },
    ],
  });
  expect(linesOf(preview).slice(3)).toEqual([
    "  Kustomization f/root",
    "    create Kustomization f/heir",
    "  Kustomization f/heir",
    "    move Service b/web",
    "  create Kustomization f/new, with 3 objects",
    "    create PersistentVolumeClaim a/db",
  ]);
});

test("an empty plan is no change", () => {
  expect(previewOf(EMPTY)).toEqual(build([SAME, END]));
});

test("a long plan is cut, but not its losses, and not in the whole report", () => {
  const names = (count: number): string[] => Array.from({ length: count }, (_, n) => `n${n}`);
  const changes = names(30).map((name) => change("create", `ConfigMap ${name}`));
  const kustomizations = names(100).map((name) => ({ name, held: "", changes }));
  const { model } = previewOf({ losses: names(1000).map(loss), kustomizations });
  const text = planComment(model, RUN);
  expect(Buffer.byteLength(text)).toBeLessThanOrEqual(MAX_COMMENT_BYTES);
  expect(text.match(/PersistentVolumeClaim/g)).toHaveLength(1000);
  expect(text).toMatch(/left out: 10 to create[^]*\d+ rows left out[^]*no access/);
  expect(renderFullPlanReport(model, RUN).match(/ConfigMap/g)).toHaveLength(3000);
});

test("other changes make room for deletions", () => {
  const changes = Array.from({ length: 20 }, (_, n) =>
    change(n === 0 ? "delete" : "change", `ConfigMap ${n}`, "a".repeat(60)),
  );
  const kustomizations = Array.from({ length: 60 }, (_, n) => ({
    name: `k${n}`,
    held: "",
    changes,
  }));
  expect(planComment(previewOf({ kustomizations }).model, RUN).match(/\*\*delete/g)).toHaveLength(
    60,
  );
});

test("names and values stay text", () => {
  const text = "a|`b\n# @all\u001b<img>";
  const preview = previewOf({
    losses: [{ object: text, why: text }],
    kustomizations: [{ name: text, held: text, changes: [change("delete", text, text)] }],
    unread: [text],
  });
  const markdown = planComment(preview.model, RUN);
  expect(markdown).not.toMatch(/^\|.*a\|/m);
  expect(markdown.replace(/``a\\?\|`b # @all <img>``/g, "")).not.toContain("@all");
  expect(
    linesOf(preview)
      .join("")
      .match(/b # @all <img>/g),
  ).toHaveLength(7);
});

test("the hash covers the losses of a push, and nothing else of the plan", () => {
  const hashOf = (plan: Partial<FluxPlan>) => previewOf(plan).hash;
  const [a, b] = [loss("a"), loss("b")];
  expect(Object.keys(hashOf({})?.entries ?? {})).toHaveLength(1);
  expect(hashOf({ losses: [a, b] })?.hash).not.toBe(hashOf({ losses: [a] })?.hash);
  expect(hashOf({ losses: [a, b] })).toEqual(hashOf({ losses: [b, a] }));
  expect(hashOf({ losses: [] })).toEqual(hashOf(EMPTY));
  expect(hashOf({ isPushed: false })).toEqual(hashOf(EMPTY));
});

test("a released claim is listed with the way back, and is no lost data", () => {
  const plan = { losses: [], released: [loss("db")], unread: [] };
  const preview = previewOf(plan);
  const lines = linesOf(preview);
  expect(lines.slice(0, 5)).toEqual([
    "<yellow>site/prod: 1 volume is released, Flux deletes 1 object and changes 1 object",
    expect.stringContaining("Resources: "),
    "<yellow>volume released: Flux deletes PersistentVolumeClaim shop/db (with shop)",
    expect.stringContaining("pulumi-microvm reattach NAMESPACE/PVC"),
    "Flux makes these changes after the push:",
  ]);
  const text = planComment(preview.model, RUN);
  expect(text).toMatch(/released \(1\)[^#]*shop\/db[^#]*reattach/);
  expect(text + lines.join()).not.toMatch(/lost|warning/i);
});

test("an app that restarts is in the headline, the terminal and the comment", () => {
  const preview = previewOf({ losses: [], restartedApps: ["shop/db"] });
  const lines = linesOf(preview);
  expect(lines[0]).toContain("1 app restarts");
  expect(lines).toContain("app restarts shop/db: Flux changes the pod template");
  expect(planComment(preview.model, RUN)).toMatch(/Apps that restart.*`shop\/db`/);
});

test("the advice on lost claims shows once", () => {
  const preview = previewOf({ losses: [loss("a"), loss("b")], advice: "set the key" });
  for (const text of [linesOf(preview).join(), planComment(preview.model, RUN)]) {
    expect(text.match(/set the key/g)).toHaveLength(1);
  }
});

test("the hash changes if a released claim would be lost, or another one is released", () => {
  const hashOf = (plan: Partial<FluxPlan>) => previewOf({ losses: [], ...plan }).hash?.hash;
  const reviewed = hashOf({ released: [loss("a")] });
  expect(hashOf({ losses: [loss("a")] })).not.toBe(reviewed);
  expect(hashOf({ released: [loss("a"), loss("b")] })).not.toBe(reviewed);
  expect(hashOf({ released: [], advice: "a" })).toBe(hashOf({}));
  expect(hashOf({ released: [loss("a")], isPushed: false })).toBe(hashOf({}));
});

test.each(["FluxHandOver", "K0sCluster", "Hypervisor"])(
  "a warning of %s is in the headline",
  (type) => {
    const preview = previewOf(EMPTY, said("warning", "it fails", urnOf(type, "x")));
    expect(linesOf(preview)[0]).toBe("<yellow>site/prod: needs attention (1 warning)");
    const text = planComment(preview.model, RUN);
    expect(text.match(/^### .*|it fails/gm)).toEqual(["### Needs attention", "it fails"]);
  },
);
