/** A plain `pulumi up` fails exactly where our `up` does. The cluster is in memory. */
import { z } from "zod";
import { localConfigSchema } from "../../../../src/base/configSchema";
import { silentLog } from "../../../../src/base/log";
import { revealSecrets } from "../../../../src/base/wire";
import { ClusterClient } from "../../../../src/clients/k0s/access";
import { listPlannedEffects } from "../../../../src/commands/deploy/effects";
import { importMarkedText } from "../../../../src/contract/commands";
import { judgeResponseSchema } from "../../../../src/contract/runJudge";
import { HostPool } from "../../../../src/provider/lifecycle/pool";
import { RunJudge } from "../../../../src/provider/protocol/runJudge";
import { DEPLOYMENTS, PODS, READY, pod, workload } from "../../clients/apps/objects";
import { WAITING, waitingPod, webWithImage } from "../../clients/apps/stuckPods";
import { CLAIMS, WEB_APP, healthySite } from "../../commands/ending/site";
import { logOf } from "../../commands/plan/eventLog";

let site: ReturnType<typeof healthySite>;
beforeEach(() => {
  jest.useFakeTimers();
  site = healthySite();
});
afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

const urnOf = (type: string) => `urn:pulumi:prod::site::microvm:index:${type}::x`;

async function beginRun(workers: object = {}) {
  const members = { kc1: { host: "hv1", role: "controller" }, ...workers };
  const local = localConfigSchema.parse({ hosts: {}, agent: false });
  const pool = new HostPool({ ...local, cluster: { name: "prod", members } });
  const warning = jest.fn();
  const judge = new RunJudge(pool, { ...silentLog, warning }, site.aborted.signal);
  const ask = async (request: object): Promise<string | undefined> => {
    const { answer } = revealSecrets(await judge.invoke({ question: JSON.stringify(request) }));
    const { failure } = judgeResponseSchema.parse(JSON.parse(z.string().parse(answer)));
    return failure && importMarkedText(failure);
  };
  await ask({ step: "begin", urn: urnOf("Site"), isFounded: true });
  return {
    judge,
    ask,
    warning,
    change: (work: () => void) =>
      judge.change({ op: "update", urn: urnOf("MicroVm"), inputs: {} }, () =>
        Promise.resolve().then(work),
      ),
    /** `seconds`: how long the verdict may take on the fake clock. */
    async end(seconds = 310, steps: object = {}) {
      const verdict = ask({ step: "end", ...steps });
      await jest.advanceTimersByTimeAsync(seconds * 1000);
      return Promise.race([verdict, Promise.resolve("still waiting")]);
    },
  };
}

function mistypeImage(): void {
  site.list(DEPLOYMENTS, webWithImage("web:2"));
  site.list(PODS, waitingPod(WAITING.noTag));
}
function losePod(): void {
  site.list(DEPLOYMENTS, workload("web"));
  site.list(PODS);
}
function mend(): void {
  site.list(DEPLOYMENTS, WEB_APP);
  site.list(PODS, pod("web", READY));
}
const nothing = () => undefined;
const loseClaim = () => site.list(CLAIMS);

test.each([
  ["an app that loses its pod", nothing, losePod, true],
  ["a mistyped image", nothing, mistypeImage, true],
  ["a PVC that is gone", nothing, loseClaim, true],
  ["a harmless change", nothing, nothing, false],
  ["a fault that was there before", mistypeImage, nothing, false],
  ["a repair", mistypeImage, mend, false],
])("GUARD: both kinds of up agree on %s", async (_, prepare, change, fails) => {
  prepare();
  expect((await site.around(change)).code).toBe(fails ? 5 : 0);
  site = healthySite();
  prepare();
  const run = await beginRun();
  await run.change(change);
  expect(await run.end()).toEqual(fails ? expect.stringContaining("site worse") : undefined);
});

test("a mistyped image ends the wait within 30 s, and is named once", async () => {
  const run = await beginRun();
  await run.change(mistypeImage);
  const failure = await run.end(30);
  expect(failure?.match(/web:2.*\n.*/g)).toEqual([
    "web:2 does not exist\n    Correct its name or tag. Or push it, and delete the pod.",
  ]);
  expect(run.warning).not.toHaveBeenCalled();
});

test("an app keeps its time while its registry is down", async () => {
  const run = await beginRun();
  await run.change(() => {
    mistypeImage();
    site.list(PODS, waitingPod(WAITING.registryDown));
  });
  setTimeout(mend, 200_000);
  expect(await run.end()).toBeUndefined();
});

test("a run without changes sends no request", async () => {
  losePod();
  expect(await (await beginRun()).end(0)).toBeUndefined();
  expect(site.api.requests).toEqual([]);
});

test("a new variable of Flux is judged, although no resource of ours changes", async () => {
  const run = await beginRun();
  const losses = [{ object: "PersistentVolumeClaim shop/data", why: "" }];
  await run.ask({ step: "flux", plan: { isPushed: true, losses, kustomizations: [], unread: [] } });
  mistypeImage();
  loseClaim();
  const failure = await run.end();
  expect(failure).toContain("Deployment shop/web");
  expect(failure).not.toContain("shop/data");
});

const loseApp = () => [DEPLOYMENTS, PODS].forEach((path) => site.list(path));
const objectStep = (op: string, kind: string, name: string) => ({
  op,
  urn: `urn:pulumi:prod::site::kubernetes:core/v1:${kind}::${name}`,
  inputs: { metadata: { name, namespace: "shop" } },
});

/** Whether our `up` fails, if its plan has this step. */
async function failsOwnUp(step: { op: string; urn: string; inputs: object }, loss: () => void) {
  const { op, urn, inputs } = step;
  const events = logOf({ resourcePreEvent: { metadata: { op, urn, old: { urn, inputs } } } });
  const planned = listPlannedEffects({ model: { machines: [], changes: [] }, events });
  const { code } = await site.around(loss, { planned });
  site = healthySite();
  return code === 5;
}

test.each([
  ["update", "ConfigMap", "data", loseClaim, true],
  ["replace", "PersistentVolumeClaim", "other", loseClaim, true],
  ["replace", "PersistentVolumeClaim", "data", loseClaim, false],
  ["create", "ConfigMap", "web", loseApp, true],
  ["update", "Release", "web", loseApp, false],
])("GUARD: both agree on a loss beside the %s of a user's %s %s", async (...row) => {
  const [op, kind, name, loss, fails] = row;
  const step = objectStep(op, kind, name);
  expect(await failsOwnUp(step, loss)).toBe(fails);
  const run = await beginRun();
  await run.change(loss);
  const failure = await run.end(310, { done: [step] });
  expect(failure).toEqual(fails ? expect.stringContaining("site worse") : undefined);
});

/** Removes a member, with this loss. Returns the message of the failure. */
async function removeMember(judge: RunJudge, loss: () => void): Promise<string | undefined> {
  const work = () => Promise.resolve().then(loss);
  const removal = judge.remove(urnOf("K0sNode"), { name: "kw2" }, work);
  const failure = removal.then(nothing, String);
  await jest.advanceTimersByTimeAsync(310_000);
  return failure;
}

test.each([
  ["Volume", { name: "data" }, loseClaim, true],
  ["NixClosure", {}, loseApp, true],
  ["Seed", { namespace: "git" }, loseClaim, true],
  ["Seed", { namespace: "shop" }, loseClaim, false],
])("GUARD: both agree on a loss beside the deletion of a %s %j", async (...row) => {
  const [type, inputs, loss, fails] = row;
  expect(await failsOwnUp({ op: "delete", urn: urnOf(type), inputs }, loss)).toBe(fails);
  const { judge } = await beginRun();
  await judge.remove(urnOf(type), inputs, () => Promise.resolve());
  const failure = await removeMember(judge, loss);
  expect(failure).toEqual(fails ? expect.stringContaining("site worse") : undefined);
});

test("the deletion of a user's PVC excuses its loss only once the engine deletes", async () => {
  const deletions = [objectStep("delete", "PersistentVolumeClaim", "data")];
  const early = await beginRun();
  await early.change(loseClaim);
  expect(await early.end(0, { deletions })).toContain("The PVC shop/data has no volume");

  site = healthySite();
  const run = await beginRun();
  await run.change(nothing);
  expect(await run.end(0, { deletions })).toBeUndefined();
  expect(await removeMember(run.judge, loseClaim)).toBeUndefined();
});

test("an app that cannot leave a stopped worker is no failure", async () => {
  jest.spyOn(ClusterClient.prototype, "observe").mockResolvedValue({ nodes: new Map() });
  site.list(PODS, pod("web", READY, { nodeName: "kw1" }));
  const run = await beginRun({ kw1: { host: "hv1", role: "worker", running: false } });
  await run.change(losePod);
  expect(await run.end(0)).toBeUndefined();
  expect(run.warning).toHaveBeenCalledWith(urnOf("Site"), expect.stringContaining("shop/web"));
});

test("the removal of a member, which follows the end of the program, is judged too", async () => {
  const { judge } = await beginRun();
  expect(await removeMember(judge, losePod)).toMatch(/site worse:\n {2}Deployment shop\/web/);
});
