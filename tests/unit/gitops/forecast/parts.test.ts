/** Releases, inventories and earlier commits, as the forecast reads them. */
import { execFileSync } from "node:child_process";
import { fluxInventory } from "../../../../src/gitops/forecast/inventory";
import { helmReleaseChanges, whyHelmReinstalls } from "../../../../src/gitops/forecast/releases";
import type { GitRelease } from "../../../../src/gitops/forecast/releases";
import { GitCheckout } from "../../../../src/gitops/tree/checkout";
import { runCommand } from "../../../../src/gitops/tree/commands";
import type { JsonMap } from "../../../../src/gitops/tree/json";
import { removeTrees, treeOf } from "../simpleTree";

afterAll(removeTrees);

function release(chart: string, tag: string, password: string, more: JsonMap = {}): GitRelease {
  const open = (object: JsonMap) => ({ object, redacted: object });
  const [metadata, name] = [{ namespace: "a", name: "db" }, "db"];
  const references = {
    chartRef: { kind: "OCIRepository", name },
    valuesFrom: [{ kind: "Secret", name }],
  };
  const status = { storageNamespace: "a", history: [{ ...metadata, chartName: "db" }] };
  const stringData = { "values.yaml": `password: ${password}` };
  const given = [
    open({ kind: "OCIRepository", metadata, spec: { url: `oci://${chart}`, ref: { tag } } }),
    { object: { kind: "Secret", metadata, stringData }, redacted: {} },
  ];
  return {
    content: open({ metadata, spec: { ...references, ...more }, status }),
    version: { builds: new Map(), unread: [], changed: [], given },
  };
}
const RUNNING = release("one/db", "1.0.0", "old");

test("a release changes through its chartRef and a Secret", async () => {
  expect(await helmReleaseChanges(RUNNING, release("one/db", "2.0.0", "new"))).toEqual([
    "chart: 1.0.0 -> 2.0.0",
    "secret values change",
  ]);
});

test.each([
  ["mirror/db", "Reinstall", undefined],
  ["one/other", "Reinstall", "chart name"],
  ["one/other", "InPlaceUpdate", undefined],
])("the chart %s with %s reinstalls for: %s", (chart, chartNameChangeStrategy, why) => {
  const wanted = release(chart, "1.0.0", "old", { upgrade: { chartNameChangeStrategy } });
  expect(whyHelmReinstalls(RUNNING, wanted)).toBe(why);
});

test("a name in an inventory can have colons and underscores", () => {
  const entries = [{ id: "_system__a_b_rbac.authorization.k8s.io_ClusterRole", v: "v1" }];
  expect(fluxInventory({ status: { inventory: { entries } } })).toMatchObject([
    { kind: "ClusterRole", namespace: "", name: "system:a_b" },
  ]);
});

test("the files of an earlier commit are read, also in a submodule", async () => {
  const files = { same: "a", edited: "b", removed: "c", "inner/edited": "d" };
  const cwd = treeOf(files);
  const script = `
    commit() { git init -q && git add -A && git -c user.name=A -c user.email=a@b commit -qm a; }
    (cd inner && commit) && commit
    echo new | tee edited added inner/edited && rm removed && (cd inner && commit) && commit
    touch untracked inner/untracked`;
  execFileSync("sh", ["-ec", script], { cwd, stdio: "pipe" });
  const earlier = await (await GitCheckout.of(runCommand, cwd)).at("HEAD^");
  const read = [...earlier.artifact({}).files].map(([path, one]) => [path, one.read().toString()]);
  expect(Object.fromEntries(read)).toEqual(files);
});
