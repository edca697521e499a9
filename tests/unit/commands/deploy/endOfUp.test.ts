/** `up` says "deployed", and prints the command for an app, only if that is true. */
import { writeFileSync } from "node:fs";
import { listPlannedEffects, objectsChangedByFlux } from "../../../../src/commands/deploy/effects";
import { awaitServiceAddresses } from "../../../../src/commands/ending/addresses";
import { webCommandsInState } from "../../../../src/commands/ending/web";
import { asFault } from "../../../../src/commands/status/findings/finding";
import * as repository from "../../../../src/commands/deploy/repository";
import { parseKubeObject } from "../../../../src/clients/kube/objectClient";
import { NOTICES_FILE_ENV } from "../../../../src/contract/notices";
import { sendDataSurvey } from "../../../../src/observation/data";
import { StackHosts } from "../../../../src/commands/stack/stackHosts";
import { contextOf } from "../../provider/context";
import { END, logOf, step, urnOf } from "../plan/eventLog";
import { place, pulumiPreviews, run, useStandIns } from "../../cli/standIns";
import { appsWith } from "../status/statusOf";

jest.mock("../../../../src/commands/deploy/repository");

useStandIns();
afterEach(() => jest.useRealTimers());

const WEB = { label: "a/b", namespace: "a", name: "b", address: "192.0.2.9", port: 80 };

test("the changed apps follow from the plan of the push, or are unknown if it has gaps", () => {
  const changes = [{ action: "delete" as const, object: "Secret b/key", details: [] }];
  const kustomizations = ["", "suspended"].map((held) => ({ name: "a/apps", held, changes }));
  const flux = { isPushed: true, losses: [], unread: [], kustomizations };
  const push = { op: "update", urn: urnOf("GitSeed", "tree") };
  const changedWith = (more: object) =>
    objectsChangedByFlux({ changes: [push], flux: { ...flux, ...more } });
  expect(changedWith({})).toEqual(["Kustomization a/apps", "Secret b/key"]);
  const hidden = [{ name: "a/b", held: "", changes: [{ object: "Deployment [secret]/web" }] }];
  expect(changedWith({ kustomizations: hidden })).toBe("unknown");
  expect(changedWith({ isPushed: false })).toEqual([]);
  expect(changedWith({ unread: ["all Kustomizations"] })).toBe("unknown");
});

describe("the effects of a plan", () => {
  const effectsOf = (model: object, ...events: object[]) =>
    listPlannedEffects({
      model: { machines: [], changes: [], ...model },
      events: logOf(...events),
    });
  const flux = { isPushed: true, losses: [], unread: [], kustomizations: [] };
  const stoppedApps = [{ name: "shop/web" }];

  test.each([
    [{ machines: [{ effect: "restart" }] }, undefined],
    [{ machines: [{ effect: "stop" }] }, ["shop/web"]],
    [{ cluster: { steps: [{ action: "leave" }] } }, ["shop/web"]],
  ])("%j leave these apps down: %j", (model, expected) => {
    expect(effectsOf({ ...model, stoppedApps }).downWithNode).toEqual(expected);
  });

  test.each([
    [{ flux: { ...flux, losses: [{ object: "PersistentVolumeClaim shop/data" }] } }, true],
    [{ flux: { ...flux, released: [{ object: "PersistentVolumeClaim [secret]/data" }] } }, true],
    [{ flux: { ...flux, losses: [{ object: "PersistentVolumeClaim shop/data-2" }] } }, false],
    [{ claimLosses: [{ name: "shop/data" }] }, true],
    [{ changes: [{ op: "update", urn: urnOf("Seed", "gitea") }] }, false],
  ])("%j let shop/data lose its volume: %s", (model, expected) => {
    expect(effectsOf(model).isPvcChangePlanned?.("shop/data", "deleted")).toBe(expected);
  });

  test.each([
    ["update", "GiteaServer", "git/gitea-shared-storage", true],
    ["update", "GiteaServer", "code/gitea-shared-storage", false],
    ["same", "GiteaServer", "git/gitea-shared-storage", false],
    ["update", "Cilium", "git/gitea-shared-storage", false],
  ])("%s of the seed of %s may replace the volume of %s: %s", (op, parent, claim, expected) => {
    const urn = `urn:pulumi:prod::site::pulumi-microvm:components:${parent}$microvm:index:Seed::a`;
    const old = { urn, inputs: { namespace: "git", values: "{}" } };
    const event = { resourcePreEvent: { metadata: { op, urn, old } } };
    const { isPvcChangePlanned } = effectsOf({ changes: [{ op, urn }] }, event);
    expect(isPvcChangePlanned?.(claim, "replaced")).toBe(expected);
  });

  const named = (name: string) => ({ metadata: { name, namespace: "shop" } });
  test.each([
    ["delete", "microvm:index:Seed", { namespace: "shop" }, true],
    ["update", "microvm:index:Seed", { namespace: "shop" }, false],
    ["delete", "microvm:index:Seed", { namespace: "rook-ceph" }, false],
    ["delete", "kubernetes:core/v1:Namespace", { metadata: { name: "shop" } }, true],
    ["replace", "kubernetes:core/v1:PersistentVolumeClaim", named("data"), true],
    ["delete", "kubernetes:core/v1:PersistentVolumeClaim", named("other"), false],
    ["delete", "kubernetes:core/v1:Secret", named("data"), false],
  ])("%s %s %j lets shop/data go: %s", (op, type, inputs, expected) => {
    const urn = `urn:pulumi:prod::site::${type}::a`;
    const event = { resourcePreEvent: { metadata: { op, urn, old: { urn, inputs } } } };
    expect(effectsOf({}, event).isPvcChangePlanned?.("shop/data", "deleted")).toBe(expected);
  });

  test("the deletion of a StatefulSet explains the loss of its own PVCs only", () => {
    const urn = "urn:pulumi:prod::site::kubernetes:apps/v1:StatefulSet::a";
    const spec = { volumeClaimTemplates: [{ metadata: { name: "data" } }] };
    const old = { urn, inputs: { ...named("db"), spec } };
    const effects = effectsOf({}, { resourcePreEvent: { metadata: { op: "delete", urn, old } } });
    const own = ["shop/data-db-0", "shop/data-db-12"];
    const all = [...own, "shop/data", "shop/data-web-0", "shop/data-my-db-0", "a/data-db-0"];
    expect(all.filter((pvc) => effects.isPvcChangePlanned?.(pvc, "deleted"))).toEqual(own);
  });
});

test.each([
  [{ web: { "a/b": "curl" } }, { webServices: [WEB] }, [{ ...WEB, command: "curl" }]],
  [{ web: { "a/b": "curl" } }, {}, []],
  [{}, { webServices: [WEB] }, []],
])("the outputs %j of a stack and %j of its site give the commands %j", (stack, site, commands) => {
  const declared = [
    { type: "pulumi:pulumi:Stack", outputs: stack },
    { type: "pulumi-microvm:components:Site", outputs: site },
  ];
  expect(webCommandsInState({ declared })).toEqual(commands);
});

describe("the address of a Service", () => {
  const balanced = (status: object): object => ({ spec: { type: "LoadBalancer" }, status });
  const at = (ip: string): object => balanced({ loadBalancer: { ingress: [{ ip }] } });
  const type = "cilium.io/IPAMRequestSatisfied";
  const refused = balanced({ conditions: [{ type, status: "False", message: "it is taken" }] });
  const { signal } = new AbortController();

  function look(web: typeof WEB, deadline: number, ...answers: (object | undefined)[]) {
    const get = (path: string) => {
      expect(path).toBe("/api/v1/namespaces/a/services/b");
      const found = answers.shift();
      return Promise.resolve(found && parseKubeObject(found));
    };
    return awaitServiceAddresses(() => ({ get }), [web], deadline, signal);
  }

  test.each([
    [": Flux has not created it", undefined],
    ["", balanced({})],
    [": it has 192.0.2.8", at("192.0.2.8")],
  ])("is missing%s", async (why, service) => {
    const expected = `has not got its address 192.0.2.9${why}`;
    expect([...(await look(WEB, 0, service))]).toEqual([["a/b", expected]]);
  });

  test("is not awaited if Cilium refuses it", async () => {
    expect((await look(WEB, Infinity, refused)).get("a/b")).toMatch(/: it is taken$/);
  });

  test("is awaited while Flux applies the commit", async () => {
    jest.useFakeTimers();
    const found = look(WEB, Infinity, undefined, balanced({}), at("192.0.2.9"));
    await jest.runAllTimersAsync();
    expect((await found).size).toBe(0);
  });

  test("can be a port of a node", async () => {
    const web = { ...WEB, address: "10.0.0.2", port: 30080 };
    const service = { spec: { type: "NodePort", ports: [{ nodePort: 30080 }] } };
    expect((await look(web, 0, service)).size).toBe(0);
  });
});

describe("the faults of the stack", () => {
  const urn = urnOf("FluxHandOver", "flux");
  const fault = { kind: "fault", urn, text: "apps fails" };
  const sendInEachRun = (notice: object): void =>
    writeFileSync(
      place("before"),
      `[ -z "$log" ] || echo '${JSON.stringify(notice)}' >"$${NOTICES_FILE_ENV}"`,
    );

  beforeEach(() => {
    const type = "pulumi:providers:microvm";
    const provider = { urn: `urn:pulumi:prod::site::${type}::prod`, type, inputs: { hosts: "{}" } };
    const resources = [provider, { urn, type: "microvm:index:FluxHandOver", id: "flux" }];
    writeFileSync(place("outputs"), JSON.stringify({ deployment: { resources } }));
  });
  afterEach(() => jest.restoreAllMocks());

  function readResourcesAs(now: object): void {
    const status = { condition: "ok", paths: [], reason: "", warnings: [], ...now };
    jest
      .spyOn(StackHosts.prototype, "observeResources")
      .mockImplementation((all) =>
        Promise.resolve(all.map((one) => ({ resource: one, ...status }))),
      );
  }

  const gone = { claim: "shop/data", data: "gone" };
  const space = { mountPoint: "/", usedKiB: 9, freeKiB: 0 };
  test.each([
    ["Flux", fault],
    ["data of shop/data", { kind: "survey", urn, survey: { apps: appsWith({ pvcs: [gone] }) } }],
    [
      "disk of hv1",
      { kind: "survey", urn, survey: { disks: [{ host: "hv1", space, unwrittenKiB: 1 }] } },
    ],
  ])("come from the preview if nothing changes: %s", async (object, notice) => {
    const context = jest.spyOn(StackHosts.prototype, "context");
    pulumiPreviews([step("MicroVm", "kw1", { op: "same" }), END]);
    sendInEachRun(notice);
    const { out, code } = await run("up");
    expect(out.split("\n").at(-1)).toContain(`The site has 1 fault: ${object}.`);
    expect([code, out.includes("deployed"), context.mock.calls]).toEqual([0, false, []]);
  });

  test("include an app that is down, although nothing changes", async () => {
    const unready = [{ workload: "Deployment a/web", state: "0 of 1", cause: "", isDown: true }];
    pulumiPreviews([step("MicroVm", "kw1", { op: "same" }), END]);
    sendInEachRun({ kind: "survey", urn, survey: { apps: appsWith({ unready }) } });
    expect((await run("up")).out).toMatch(/has 1 warning: Deployment a\/web\. .* status$/);
  });

  test("include a Gitea that lacks the repository", async () => {
    jest.mocked(repository.doubtAboutRepository).mockReturnValueOnce("member");
    const lack = asFault("health", "Gitea", "Gitea lacks it");
    jest.mocked(repository.findRepositoryLack).mockResolvedValueOnce(lack);
    readResourcesAs({});
    const { out, code } = await run("up", "--yes");
    expect(out).toMatch(/Gitea lacks it\n.* 1 fault: Gitea\. .* status$/);
    expect([code, out.includes("deployed")]).toEqual([0, false]);
  });

  test("include a survey that has failed", async () => {
    const context = contextOf(urnOf("Hypervisor", "h"), { notice: sendInEachRun });
    jest.spyOn(context.pool, "get").mockImplementation(() => {
      throw new Error("I/O error");
    });
    pulumiPreviews([step("MicroVm", "kw1", { op: "same" }), END]);
    await sendDataSurvey(context, "Hypervisor", { host: "h" });
    const { out } = await run("up");
    expect(out).toMatch(/Not read: h\n +I\/O error/);
    expect(out).not.toContain("deployed");
  });

  test.each([
    [{ faults: [] }, /is deployed/],
    [{ warnings: ["Flux: apps is in progress"] }, /is deployed/],
    [{ warnings: ["apps fails"], faults: ["apps fails"] }, /fault apps fails\n.*1 fault: Flux/],
    [{ condition: "unread", reason: "no route" }, /Not read: Flux\n +no route/],
  ])("are read again after a change: %j", async (now, says) => {
    readResourcesAs(now);
    sendInEachRun(fault);
    expect((await run("up", "--yes")).out).toMatch(says);
  });
});

test.each([
  [{ K0sNode: "create" }, undefined],
  [{ K0sNode: "same", GitSeed: "refresh" }, undefined],
  [{ K0sNode: "delete", GitSeed: "same" }, "member"],
  [{ GitSeed: "update", FluxHandOver: "same" }, "push"],
  [{ GitSeed: "update", FluxHandOver: "update" }, undefined],
])("after the steps %j, the doubt about the repository is %s", (steps, doubt) => {
  const actual = jest.requireActual<typeof repository>(
    "../../../../src/commands/deploy/repository",
  );
  const events = Object.entries(steps).map(([type, op]) => step(type, "a", { op }));
  expect(actual.doubtAboutRepository(logOf(...events))).toBe(doubt);
});
