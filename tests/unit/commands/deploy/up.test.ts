/** When `up` runs the engine, and what it says before and after that. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { listUnrecorded } from "../../../../src/commands/plan/unrecorded";
import { CHARTS_NOT_RENDERED } from "../../../../src/contract/components";
import { NOTICES_FILE_ENV } from "../../../../src/contract/notices";
import { RUN_SETTINGS_ENV } from "../../../../src/contract/runSettings";
import { END, componentStep, logOf, plain, said, step, urnOf } from "../plan/eventLog";
import { calls, place, pulumiPreviews, run, ups, useStandIns, vm } from "../../cli/standIns";

useStandIns();
beforeEach(() => writeFileSync(place("outputs"), '{"deployment":{}}'));

const VM = urnOf("MicroVm", "kw1");

function savedPlan(goal = {}, more = {}, urn = VM): string {
  const planned = { goal: { inputDiff: {}, ...goal }, steps: ["same"], state: {}, ...more };
  return JSON.stringify({ resourcePlans: { [urn]: planned } });
}

const exported = (resource = {}, more = {}): string =>
  JSON.stringify({ deployment: { resources: [{ urn: VM, type: "", ...resource }], ...more } });

describe("an empty plan", () => {
  test.each([
    ["inputs", savedPlan({ inputDiff: { updates: { directory: "/b" } } }), exported()],
    ["outputs", savedPlan({}, { state: { commit: "b" } }), exported({ outputs: { commit: "a" } })],
    ["outputs", savedPlan({}, { state: { a: plain(1) } }), exported({ outputs: { a: plain(2) } })],
    ["entry", savedPlan(), exported({ urn: urnOf("MicroVm", "former") })],
    ["steps", savedPlan({}, { steps: ["update"] }), exported()],
    ["protect", savedPlan({ protect: true }), exported()],
    ["dependencies", savedPlan({ dependencies: ["a"] }), exported()],
    ["customTimeouts", savedPlan({ customTimeouts: { update: 9 } }), exported()],
    ["errors", savedPlan(), exported({ initErrors: ["not read"] })],
    ["pending", savedPlan(), exported({}, { pending_operations: [{ type: "updating" }] })],
    ["format", "", exported()],
  ])("has something to record: %s", (what, plan, state) => {
    expect(listUnrecorded(plan, state)[0]).toContain(what);
  });

  test("records the spec of an object, but not its status or the order of dependencies", () => {
    const type = "pulumi-microvm:components:GitOps$kubernetes:core/v1:Service";
    const urn = VM.replace("microvm:index:MicroVm", type);
    const object = (spec: number, at: number) => ({
      spec,
      status: at,
      metadata: { resourceVersion: at, annotations: { "reconcile.fluxcd.io/requestedAt": at } },
    });
    const state = exported({ urn, outputs: object(1, 1), dependencies: ["a", "b"] });
    const plan = (spec: number): string =>
      savedPlan({ dependencies: ["b", "a"] }, { state: object(spec, 2) }, urn);
    expect(listUnrecorded(plan(1), state)).toEqual([]);
    expect(listUnrecorded(plan(2), state)).toEqual([`outputs of ${urn}`]);
  });

  test.each([
    ["is not applied", "succeeded", {}, [], 0],
    ["is applied after a failed run", "failed", {}, [], 1],
    ["is applied if the state differs", "succeeded", { protect: true }, [], 1],
    ["is applied with an option for Pulumi", "succeeded", {}, ["--", "--message=a"], 1],
  ])("%s", async (_, result, recorded, options, count) => {
    const same = { op: "same" };
    pulumiPreviews([step("MicroVm", "kw1", same), componentStep("kw1", same), END]);
    writeFileSync(place("before"), `[ $1 != preview ] || echo '${savedPlan()}' >"$plan"`);
    writeFileSync(place("outputs"), exported(recorded));
    writeFileSync(place("history"), JSON.stringify([{ kind: "update", result, startTime: "" }]));
    const { out } = await run("up", ...options);
    expect(out).toMatch(/1 unchanged, plus 1 component\n[^]*is deployed/);
    expect(ups()).toHaveLength(count);
  });
});

test("no question and no run follow a plan that is refused, but it can be reviewed", async () => {
  const what = "gitops cannot be pushed";
  const notice = JSON.stringify({ kind: "refusal", urn: "", what });
  writeFileSync(place("before"), `[ $1 != preview ] || echo '${notice}' >"$${NOTICES_FILE_ENV}"`);
  pulumiPreviews([vm(1), said("warning", `${what}. An up is refused`), END]);
  for (const words of [["up"], ["up", "--yes"], ["apply"]]) {
    const { out, failure } = await run(...words);
    expect(failure).toMatchObject({ exitCode: 1, message: what });
    expect(out).not.toContain(what);
  }
  expect(ups()).toEqual([]);
  expect(await run("preview")).toMatchObject({ code: 0, out: expect.stringContaining(what) });
});

test.each(["up", "apply", "destroy"])("%s names a lock before it plans", async (command) => {
  const locks = place(".pulumi/locks/organization/site/prod");
  process.env["PULUMI_BACKEND_URL"] = "file://.";
  writeFileSync(place("Pulumi.yaml"), "name: site\n");
  mkdirSync(locks, { recursive: true });
  writeFileSync(`${locks}/a.json`, '{"pid":7,"username":"me","hostname":"desk"}');
  expect((await run(command)).failure).toMatchObject({
    message: "the stack is currently locked by me@desk (pid 7)",
    remedy: expect.stringContaining("cancel"),
  });
  expect(calls().join()).not.toContain("preview");
  rmSync(`${locks}/a.json`);
  expect((await run("up", "--yes")).code).toBe(0);
});

test("Pulumi does not reach itself through the shell's proxy", async () => {
  Object.assign(process.env, { https_proxy: "http://proxy.invalid", no_proxy: "localhost" });
  writeFileSync(place("before"), 'echo "$https_proxy $no_grpc_proxy" >"proxy-$1"');
  await run("up", "--yes");
  for (const command of ["preview", "up"]) {
    const settings = readFileSync(place(`proxy-${command}`), "utf8");
    expect(settings).toBe("http://proxy.invalid localhost,127.0.0.1\n");
  }
});

test.each([
  [true, "ssh web"],
  [false, "status"],
])("after a new VM with running: %s, the next step is %s", async (running, next) => {
  const inputs = { name: "web", host: "hv1", running };
  pulumiPreviews([step("MicroVm", "web", { op: "create", old: null, new: inputs }), END]);
  writeFileSync(place("before"), '[ $1 != up ] || cat events >"$log"');
  expect((await run("up", "--yes")).out).toMatch(new RegExp(`Next: .* ${next}$`));
});

test("a new endpoint makes the kubeconfig file stale", async () => {
  const change = { old: { endpoint: "192.0.2.1" }, new: { endpoint: "192.0.2.9" } };
  pulumiPreviews([step("K0sCluster", "a", { ...change, diff: { endpoint: "input" } }), END]);
  expect((await run("up", "--yes")).out).toMatch(/file is stale\.\n.* kubeconfig$/);
});

test("an interrupted run names its open move, and no finished or later one", async () => {
  const names = ["kw1", "kw2", "kw3"];
  const notices = names.map((name) => {
    const urn = urnOf("MicroVm", name);
    return JSON.stringify({
      kind: "plan",
      urn,
      effect: "restart",
      reason: "",
      packages: [],
      isMove: true,
    });
  });
  writeFileSync(
    place("before"),
    `echo '${notices.join("\n")}' >"\${${NOTICES_FILE_ENV}:-/dev/null}"`,
  );
  pulumiPreviews([vm(1), END]);
  const finished = { resOutputsEvent: { metadata: { op: "update", urn: VM } } };
  writeFileSync(place("failed-up"), logOf(vm(1), finished, step("MicroVm", "kw2", {})));
  const { out } = await run("up", "--yes");
  expect(out.match(/The move of \w+ has not ended/g)).toEqual(["The move of kw2 has not ended"]);
});

describe("an object of the user that the state lacks", () => {
  const PROVIDER = VM.replace("microvm:index:MicroVm::kw1", "pulumi:providers:kubernetes::cluster");
  const mapUrn = (name: string) => `urn:pulumi:prod::site::kubernetes:core/v1:ConfigMap::${name}`;
  const configMap = (op: string, resource: string, name: string): object => {
    const state = { inputs: { kind: "ConfigMap", metadata: { name } } };
    const metadata = { op, urn: mapUrn(resource), [op === "create" ? "new" : "old"]: state };
    return { resourcePreEvent: { metadata } };
  };

  test("has a remedy", async () => {
    pulumiPreviews([said("error", 'configmaps "a" already exists', mapUrn("a")), END], 255);
    expect((await run("up", "--yes")).out).toContain("up --take-over");
  });

  test("is taken over by a setting that lasts one run", async () => {
    const log = place("adopts");
    writeFileSync(place("before"), `[ $1 != up ] || printenv ${RUN_SETTINGS_ENV} >>${log}`);
    const provider = { resourcePreEvent: { metadata: { op: "update", urn: PROVIDER } } };
    pulumiPreviews([provider, configMap("create", "a", "a"), configMap("delete", "b", "b"), END]);
    expect(await run("up", "--yes", "--take-over")).toMatchObject({ code: 0 });
    const runs = readFileSync(log, "utf8").trim().split("\n");
    expect(runs.map((line) => line.includes('"adoptsObjects":true'))).toEqual([true, false]);
    expect(ups()[1]).toContain(`--target=${PROVIDER}`);
  });

  test("is not taken over by a chart that the preview could not render", async () => {
    pulumiPreviews([
      said("warning", CHARTS_NOT_RENDERED, VM),
      configMap("delete", "old", "a"),
      END,
    ]);
    const { failure } = await run("up", "--yes", "--take-over");
    expect(failure).toMatchObject({ exitCode: 3, remedy: expect.stringContaining("API back") });
    expect(ups()).toEqual([]);
  });

  test("is not taken over while its former resource would delete it", async () => {
    pulumiPreviews([configMap("create", "new", "a"), configMap("delete", "old", "a"), END]);
    const { failure } = await run("up", "--yes", "--take-over");
    expect(failure).toMatchObject({ exitCode: 3, remedy: expect.stringContaining(mapUrn("old")) });
    expect(ups()).toEqual([]);
  });
});
