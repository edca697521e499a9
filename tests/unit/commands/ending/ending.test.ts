/** The last line is green only if the site was read, and is not worse than before. */
import { ProviderError } from "../../../../src/base/errors";
import { repeatAfterErrors } from "../../../../src/observation/judge/apps";
import { planToAttach } from "../../../../src/observation/judge/compare";
import { asFault, asWarning } from "../../../../src/commands/status/findings/finding";
import { DEPLOYMENTS, PODS, READY, VOLUMES, pod, workload } from "../../clients/apps/objects";
import { CLAIMS, WEB_APP, claimOn, healthySite, volumeNamed } from "./site";

let site: ReturnType<typeof healthySite>;
beforeEach(() => {
  jest.useFakeTimers();
  site = healthySite();
});
afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

const nothing = () => undefined;
const looks = () => site.api.requests.filter((one) => one.includes(DEPLOYMENTS)).length - 1;
const failReads = (part: string) => {
  site.api.before = ({ path }) => {
    if (path.includes(part)) throw new ProviderError("unreachable", "no route");
  };
};

test("a site that is as before is green at the first look", async () => {
  expect(await site.around(nothing)).toMatchObject({ code: 0, text: "GREEN kw2 runs again." });
  expect(looks()).toBe(1);
});

describe("an app that was ready", () => {
  const message = 'failed calling webhook "inject.example.org"';
  const refused = workload("web", {
    conditions: [{ type: "ReplicaFailure", status: "True", reason: "FailedCreate", message }],
  });

  test("and stays down is a fault with its cause", async () => {
    const { code, text, last } = await site.around(() => site.list(DEPLOYMENTS, refused));
    expect(text).toContain(message);
    expect(last).toMatch(
      /^kw2 has restarted. The site has 1 fault: Deployment shop\/web.* status$/,
    );
    expect(code).toBe(5);
  });

  test("is awaited for longer than a new one", async () => {
    const { code, last } = await site.around(() => {
      site.list(DEPLOYMENTS, refused);
      setTimeout(() => site.list(DEPLOYMENTS, WEB_APP), 200_000);
    });
    expect([code, last]).toEqual([0, "GREEN kw2 runs again."]);
  });

  test.each([
    ["the plan names it", ["shop/web"], refused, 0],
    ["the plan does not name it", ["shop/other"], refused, 5],
    ["it has a replica left", [], { ...WEB_APP, spec: { ...WEB_APP.spec, replicas: 2 } }, 0],
  ])("is not green after the stop of a node if %s", async (_, downWithNode, after, expected) => {
    const planned = { downWithNode };
    const { code, last } = await site.around(() => site.list(DEPLOYMENTS, after), { planned });
    expect([code, last]).toEqual([expected, expect.stringContaining(": Deployment shop/web.")]);
  });

  test.each([
    [{}, 5],
    [{ mayRemoveApps: true }, 0],
  ])("and is gone, with the plan %j, gives the exit code %i", async (planned, expected) => {
    expect((await site.around(() => site.list(DEPLOYMENTS), { planned })).code).toBe(expected);
  });

  test.each([
    ["Cluster", "Always", 5],
    ["Challenge", "OnFailure", 0],
  ])("as the pod of a %s (%s), without a successor, gives %i", async (kind, policy, expected) => {
    const ownerReferences = [{ kind, name: "db", controller: true }];
    site.list(PODS, pod("db", READY, { restartPolicy: policy }, { ownerReferences }));
    expect((await site.around(() => site.list(PODS))).code).toBe(expected);
  });

  test("may be removed by its operator", async () => {
    const ownerReferences = [{ kind: "CephCluster", name: "ceph" }];
    site.list(DEPLOYMENTS, workload("crash", { readyReplicas: 1 }, { ownerReferences }));
    site.list(PODS, pod("crash", READY));
    expect((await site.around(() => site.list(DEPLOYMENTS))).code).toBe(0);
  });

  test("is not checked if the user ends the wait", async () => {
    const { code, last } = await site.around(() => {
      site.list(DEPLOYMENTS, refused);
      setTimeout(() => site.aborted.abort(), 5_000);
    });
    expect(last).toContain("Not checked: the apps and PVCs, the site.");
    expect(code).toBe(5);
  });
});

describe("an app that was not ready", () => {
  beforeEach(() => site.list(DEPLOYMENTS, workload("web")));

  test("is named, but not awaited", async () => {
    const { code, last } = await site.around(nothing);
    expect(last).toContain("Not ready: Deployment shop/web.");
    expect([code, looks()]).toEqual([0, 1]);
  });

  test("is awaited if the command has given it its data", async () => {
    const comeBack = () => setTimeout(() => site.list(DEPLOYMENTS, WEB_APP), 30_000);
    const planned = planToAttach([{ pvc: "shop/data" }]);
    expect((await site.around(comeBack, { planned })).last).toMatch(/^GREEN/);
  });

  test("is not named again if a fault of Flux has it", async () => {
    const faults = [{ urn: "", text: "Flux needs attention: Deployment shop/web has failed" }];
    const run = { faults, surveys: [{}], redact: (all: object[]) => all, isShown: () => false };
    const planned = { changed: [] };
    const { text } = await site.around(nothing, { before: "unchanged", run, planned });
    expect(text.match(/shop\/web/g)).toHaveLength(1);
  });

  test("fails a recovery", async () => {
    expect((await site.around(nothing, { planned: { requiresHealthySite: true } })).code).toBe(5);
  });
});

describe("a PVC", () => {
  const replace = (...volumes: object[]) => {
    site.list(CLAIMS, claimOn("pvc-2"));
    site.list(VOLUMES, volumeNamed("pvc-2"), ...volumes);
  };

  test.each([
    ["has another volume[^]*pvc-1 is deleted[^]*pvc restore shop/data", () => replace()],
    ["has another volume[^]*exists[^]*reattach pvc-1", () => replace(volumeNamed("pvc-1"))],
    ["has no volume any more", () => site.list(CLAIMS)],
    ["has another volume", () => site.list(VOLUMES, volumeNamed("pvc-1", "of the same name"))],
  ])("is a fault if it %s", async (says, change) => {
    const { code, text, last } = await site.around(change);
    expect(text).toMatch(new RegExp(`The PVC shop/data ${says}`));
    expect(last).toContain("1 fault: data of shop/data.");
    expect(code).toBe(5);
  });

  test.each([
    ["shop/data", 0],
    ["shop/other", 5],
  ])("with a new volume, after a plan for %s, gives %i", async (pvc, expected) => {
    const planned = planToAttach([{ pvc }]);
    expect((await site.around(replace, { planned })).code).toBe(expected);
  });

  test("of an ephemeral volume ends with its pod", async () => {
    site.list(CLAIMS, claimOn("pvc-1", { ownerReferences: [{ apiVersion: "v1", kind: "Pod" }] }));
    expect((await site.around(() => site.list(CLAIMS))).last).toMatch(/^GREEN/);
  });
});

describe("a failed read", () => {
  test("after the change is not checked", async () => {
    const { code, text, last } = await site.around(() => failReads(CLAIMS));
    expect(text).toContain("no route");
    expect([code, last]).toEqual([5, expect.stringContaining("Not checked: the apps and PVCs.")]);
  });

  test.each([
    ["of the PVCs", CLAIMS, 5],
    ["of everything, as before the repair of an API,", "/", 0],
  ])("%s before the change is not checked", async (_, part, expected) => {
    failReads(part);
    const { code, last } = await site.around(() => failReads("nothing"));
    expect(last).toContain("Not checked: the apps and PVCs before the change.");
    expect(code).toBe(expected);
  });

  test("of each list before the change is no outage, if the API answers a small read", async () => {
    failReads("limit=");
    const { code, last } = await site.around(() => failReads("nothing"));
    expect([code, last]).toEqual([5, expect.stringContaining("PVCs before the change.")]);
  });

  test("before the change is repeated, if the API has just returned", async () => {
    site.api.before = ({ path }) => {
      if (path.endsWith("/namespaces/default")) failReads("nothing");
      else throw new ProviderError("unreachable", "no route");
    };
    expect(await site.around(nothing)).toMatchObject({ code: 0, text: "GREEN kw2 runs again." });
  });

  test("before the change is no outage, if the API has answered between two attempts", async () => {
    site.api.before = ({ path }) => {
      if (path.endsWith("/namespaces/default")) failReads("/");
      else throw new ProviderError("unreachable", "no route");
    };
    const { code, last } = await site.around(() => failReads("nothing"));
    expect([code, last]).toEqual([5, expect.stringContaining("PVCs before the change.")]);
  });

  test.each([
    [1, 0, "read"],
    [9, 60_000, "read"],
    [99, 60_000, "failed"],
  ])("is repeated: after %i errors in %i ms, the apps are %s", async (errors, ms, result) => {
    let left = errors;
    const read = () =>
      left-- > 0
        ? Promise.reject(new ProviderError("unreachable", "no API"))
        : Promise.resolve("read");
    const found = repeatAfterErrors(read, Date.now() + ms, site.aborted.signal).catch(
      () => "failed",
    );
    await jest.runAllTimersAsync();
    expect(await found).toBe(result);
  });
});

const fault = asFault("health", "Gitea", "Gitea lacks your commit");
test.each([
  [{ findings: [fault] }, 0],
  [{ findings: [fault], planned: { requiresHealthySite: true } }, 5],
  [{ failures: [fault] }, 5],
])("the command's own fault is never green: %j", async (ending, expected) => {
  const { code, text } = await site.around(nothing, ending);
  expect(text).toMatch(/^fault Gitea lacks your commit\n.*1 fault: Gitea\./);
  expect(code).toBe(expected);
});

test("a leftover is named, but fails no recovery", async () => {
  const findings = [asWarning("leftover", "abandoned disks", "A recovery has set disks aside")];
  const planned = { requiresHealthySite: true };
  const { code, last } = await site.around(nothing, { findings, planned });
  expect(last).toMatch(/^kw2 runs again\. The site has 1 warning: abandoned disks\./);
  expect(code).toBe(0);
});

describe("the command that reaches an app", () => {
  const service = {
    label: "shop/web",
    namespace: "shop",
    name: "web",
    address: "192.0.2.9",
    port: 30080,
  };
  const web = [{ ...service, command: "curl http://192.0.2.9:30080/" }];
  const selector = { app: "web" };
  const template = { metadata: { labels: selector } };
  const spec = { selector, ports: [{ nodePort: 30080 }] };
  const serve = () => site.api.set("/api/v1/namespaces/shop/services/web", { spec });
  const scaledTo0 = { ...workload("web", { replicas: 0, updatedReplicas: 0 }) };
  Object.assign(scaledTo0.spec, { replicas: 0, template });

  test.each([
    [WEB_APP, /^GREEN .*\nTo reach shop\/web:\n +curl \S+$/],
    [scaledTo0, /^GREEN .*\nshop\/web has no pods: it is scaled to 0\.$/],
    [workload("web"), /^note Deployment shop\/web: 0 of 1 pods are ready\n.*status$/],
  ])("is shown only for a ready one: %#", async (app, says) => {
    site.list(DEPLOYMENTS, app);
    expect((await site.around(serve, { web })).text).toMatch(says);
  });

  test("is not shown without the address", async () => {
    const { text } = await site.around(nothing, { web });
    expect(text).toMatch(/^note The Service shop\/web has not got .*\n.*Not ready: Service shop/);
  });
});
