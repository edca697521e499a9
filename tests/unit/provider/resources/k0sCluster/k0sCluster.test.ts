/** What K0sCluster makes of its controllers: the state, the plan and the refusals. */
import { makeKubeconfig, withApiUrl } from "../../../../../src/clients/k0s/kubeconfig";
import { makeOwnershipRecord } from "../../../../../src/base/ownership";
import { planClusterSteps } from "../../../../../src/provider/resources/k0sCluster/plan";
import type {
  ClusterView,
  ControllerState,
} from "../../../../../src/provider/resources/member/view";
import {
  LOST,
  areWhole,
  hasRecordedData,
  k0sClusterState,
} from "../../../../../src/provider/resources/k0sCluster/observed";
import { k0sClusterResource } from "../../../../../src/provider/resources/k0sCluster";
import { resumeCluster } from "../../../../../src/provider/resources/k0sCluster/founding";
import {
  refuseClusterChange,
  refuseUnreadControllers,
} from "../../../../../src/provider/resources/k0sCluster/refusals";
import { describeRolloutPlan } from "../../../../../src/provider/rollout/planText";
import { UNKNOWN_VALUE } from "../../../../../src/base/wire";
import { DOCS } from "../../../../../src/contract/manual";
import { CA, CA_FINGERPRINT } from "../../../../scripts/fakeK0s";
import { contextOf } from "../../context";
import { API_CERTIFICATE, EMPTY, RUNNING, address, view, wanted } from "./clusterViews";
import { etcdMember, observedOf } from "../../clusterStandIns";
import {
  STOPPED_BY_DESTROY,
  REGISTERS_AGAIN,
} from "../../../../../src/provider/resources/member/data";
import type { Inputs, State } from "../../../../../src/contract/resources/k0sCluster";

const URN = "urn:pulumi:lab::pulumi-microvm::microvm:index:K0sCluster::cluster";
const FOREIGN = "urn:pulumi:other::pulumi-microvm::microvm:index:K0sCluster::cluster";
const owner = { urn: URN };
const refuse = (inputs: Inputs, seen: ClusterView, recorded?: State, before?: Inputs) =>
  refuseClusterChange(owner, inputs, seen, recorded, before);

function recorded(inputs: Inputs): State {
  const identity = { ca: CA, cert: CA, key: "KEY", expires: new Date("2126-01-01") };
  return {
    caFingerprint: CA_FINGERPRINT,
    founder: "kc1",
    kubeconfig: makeKubeconfig("production", `https://${inputs.endpoint}:6443`, identity),
    kubeconfigStatus: "valid",
    unavailable: {},
    outdated: {},
    ownership: "owned",
  };
}

test("a cluster whose controllers are all on forgotten hosts: the error names the guide", () => {
  const [fault] = k0sClusterResource.check?.(wanted(0, 1), undefined) ?? [];
  expect(fault?.reason).toMatch(/comes back, undo forget.* recover/);
  expect(k0sClusterResource.check?.(wanted(1), undefined)).toEqual([]);
});

describe("founding", () => {
  test("the first controller founds, the others join one by one", () => {
    const site = wanted(3, 2);
    expect(
      describeRolloutPlan(planClusterSteps(site, view([EMPTY, EMPTY, EMPTY]), undefined)),
    ).toEqual([
      "1. kc1 creates the cluster: healthy controllers 0 -> 1 of 1, quorum 0 -> 1",
      "2. kc2 joins: healthy controllers 1 -> 2 of 2, quorum 1 -> 2",
      "3. kc3 joins: healthy controllers 2 -> 3 of 3, quorum 2 -> 2",
      "4. kw1, kw2 join",
    ]);
  });

  test("a preview before the VMs exist has the same plan and no state", () => {
    const absent = view(["no VM", "no VM"]);
    expect(planClusterSteps(wanted(2), absent, undefined).steps[0]?.names).toEqual(["kc1"]);
    expect(k0sClusterState(owner, wanted(2), absent, undefined)).toBeUndefined();
    expect(() => refuse(wanted(2), absent)).not.toThrow();
  });

  test("a retry uses the recorded founder, or refuses", () => {
    const begun = view([EMPTY, EMPTY], { founder: "kc2" });
    expect(planClusterSteps(wanted(2), begun, undefined).steps[0]?.names).toEqual(["kc2"]);
    expect(() => refuse(wanted(2), view([EMPTY], { founder: "kc9" }))).toThrow(
      "kc9 was selected to create the cluster, but is no longer a controller",
    );
  });

  test("is refused in a preview for an unread host only if all controllers were read", () => {
    const unread = [new Error("hv9 is in maintenance")];
    expect(() => refuse(wanted(2), view([EMPTY, EMPTY], { unread }))).toThrow("hv9");
    expect(() => refuse(wanted(2), view([EMPTY, "no VM"], { unread }))).not.toThrow();
  });

  test("is refused while a controller may have data that nobody has seen", () => {
    expect(() => refuseUnreadControllers(wanted(2), view([EMPTY, "stopped"]))).toThrow(
      "production cannot be created: kc2: the VM does not run. These controllers",
    );
    expect(() => refuseUnreadControllers(wanted(2), view([EMPTY, "silent"]))).toThrow("no answer");
    expect(() => refuseUnreadControllers(wanted(2), view([EMPTY, EMPTY]))).not.toThrow();
  });
});

describe("data that is there already", () => {
  test("of this stack comes back without help", () => {
    const kept = view([
      { ...RUNNING, isApiReady: false, unit: "inactive", stopped: STOPPED_BY_DESTROY },
    ]);
    expect(() => refuse(wanted(1), kept)).not.toThrow();
    expect(k0sClusterState(owner, wanted(1), kept, undefined)).toMatchObject({
      caFingerprint: CA_FINGERPRINT,
      kubeconfigStatus: "outdated",
      ownership: "owned",
      unavailable: { kc1: `k0s is stopped: ${STOPPED_BY_DESTROY}` },
    });
  });

  test("resumes only with the settings that cannot change", () => {
    const site = wanted(1);
    const changed = { ...site, podNetwork: "10.32.0.0/16", nodeLocalLoadBalancing: false };
    const { podNetwork, serviceNetwork, nodeLocalLoadBalancing } = site;
    const settings = { podNetwork, serviceNetwork, nodeLocalLoadBalancing };
    const record = makeOwnershipRecord(URN, { cluster: "production", settings });
    const kept = view([{ ...RUNNING, record, isApiReady: false }]);
    expect(() => refuse(site, kept)).not.toThrow();
    expect(() => refuse(changed, kept)).toThrow(
      /^production has other settings.*pods: 10.244.0.0\/16, cluster.nodeLocalLoadBalancing: true/s,
    );
    // The record of an older version.
    expect(() => refuse(changed, view([{ ...RUNNING, isApiReady: false }]))).not.toThrow();
  });

  test.each([
    ["v1.35.5+k0s.0", "Then upgrade."],
    ["v1.37.0+k0s.0", `To go back, follow ${DOCS}/recovery.md#back-to-the-previous-minor-version`],
  ])("resumes with its version, not %s", (version, next) => {
    const kept = (stoppedVersion: string | undefined): ClusterView =>
      view([{ ...RUNNING, isApiReady: false, version: undefined, stoppedVersion }]);
    expect(() => refuse(wanted(1), kept(version))).toThrow(
      `production was stopped with k0s ${version}, and would start with 1.36.3+k0s.2\n` +
        `  Set cluster.k0sVersion: "${version.slice(1, 5)}" in the site, and run up. ${next}`,
    );
    // Another patch version, and the data of an older version of this program.
    expect(() => refuse(wanted(1), kept("v1.36.1+k0s.0"))).not.toThrow();
    expect(() => refuse(wanted(1), kept(undefined))).not.toThrow();
  });

  test("of another stack is refused, and the stack is named", () => {
    const record = makeOwnershipRecord(FOREIGN, { cluster: "production" });
    expect(() => refuse(wanted(1), view([{ ...RUNNING, record }]))).toThrow(
      `the cluster on kc1 belongs to ${FOREIGN}`,
    );
  });

  test("that nobody has recorded is taken over by its fingerprint only", () => {
    const unknown = view([{ ...RUNNING, record: undefined }]);
    expect(() => refuse(wanted(1), unknown)).toThrow(
      `To take it over, set cluster.caFingerprint: ${CA_FINGERPRINT}`,
    );
    const site = wanted(1, 0, { caFingerprint: CA_FINGERPRINT });
    expect(() => refuse(site, unknown)).not.toThrow();
    expect(() => refuse(site, view([EMPTY]))).toThrow("no controller of production has data");
    const other = CA_FINGERPRINT.replace(/^../, "00");
    expect(() => refuse(wanted(1, 0, { caFingerprint: other }), unknown)).toThrow(
      `kc1 has data of a cluster with the CA ${CA_FINGERPRINT}, not ${other}`,
    );
  });

  test("that a backup will bring back: a preview passes before the VMs exist", () => {
    const site = wanted(1, 0, { caFingerprint: CA_FINGERPRINT });
    const absent = view(["no VM"]);
    expect(() => refuse(site, absent)).not.toThrow();
    expect(describeRolloutPlan(planClusterSteps(site, absent, undefined))).toEqual([
      "1. blocked: kc1 joins: healthy controllers 0 -> 1 of 1, quorum 0 -> 1",
      expect.stringMatching(/etcd has no quorum.* are down\..* recover$/),
    ]);
    expect(k0sClusterResource.predict(site, undefined)).toMatchObject({
      caFingerprint: UNKNOWN_VALUE,
    });
  });

  test("of a founding that was interrupted is ours", () => {
    const begun = view([{ ...RUNNING, record: undefined }], { founder: "kc1" });
    expect(() => refuse(wanted(1), begun)).not.toThrow();
  });

  test("of another CA is refused, also of one controller and of a recorded cluster", () => {
    const other = CA_FINGERPRINT.replace(/^../, "00");
    const mixed = view([RUNNING, { ...RUNNING, caFingerprint: other }]);
    const text = `kc2 has data of a cluster with the CA ${other}, not ${CA_FINGERPRINT}`;
    expect(() => refuse(wanted(2), mixed)).toThrow(text);
    expect(() => refuse(wanted(2), mixed, recorded(wanted(2)), wanted(2))).toThrow(text);
    const restored = view([{ ...RUNNING, caFingerprint: other }]);
    expect(() => refuse(wanted(1), restored, recorded(wanted(1)), wanted(1))).toThrow("kc1 has");
  });

  test("of the cluster before a restore is refused: its controllers have the same CA", () => {
    const peersOf = (...indexes: number[]) =>
      Object.fromEntries(indexes.map((n) => [`kc${n}`, `https://${address(n)}:2380`]));
    const [restored, old] = [peersOf(1), peersOf(1, 2, 3)];
    const site = wanted(3);
    const check = (...lists: (typeof old)[]) => {
      const seen = view(lists.map((etcdMembers) => ({ ...RUNNING, etcdMembers })));
      return () => refuse(site, seen, recorded(site), site);
    };
    expect(check(restored, old, old)).toThrow(
      /kc2 and kc1 are in two clusters.*kc1 does not list kc2/,
    );
    // The one that comes back can be the first one.
    expect(check(old, peersOf(2))).toThrow("kc1 and kc2 are in two clusters");
    expect(check(old, old, old)).not.toThrow();
    // An interrupted join has ended after kc1 was read.
    const joined = { ...RUNNING, token: "real" as const, etcdMembers: peersOf(1, 2) };
    const late = view([{ ...RUNNING, etcdMembers: restored }, joined]);
    expect(() => refuse(wanted(2), late, recorded(wanted(2)), wanted(2))).not.toThrow();
  });

  test("with members that are not in the site is refused, and they are named", () => {
    const etcdMembers = { kc1: "https://192.0.2.21:2380", "": "https://192.0.2.99:2380" };
    expect(() => refuse(wanted(1), view([{ ...RUNNING, etcdMembers }]))).toThrow(
      "etcd of production has members that are not in the site: 192.0.2.99",
    );
  });
});

describe("a cluster that was recorded", () => {
  test("is never founded again: lost data is an error", () => {
    const site = wanted(2);
    expect(() => refuse(site, view([EMPTY, EMPTY]), recorded(site), site)).toThrow(
      `no controller has data of the cluster with the CA ${CA_FINGERPRINT}`,
    );
  });

  test("keeps the old endpoint as a name of the API, since kubelets keep using it", () => {
    const [old, next] = ["192.0.2.20", "k8s.example.org"];
    const change = (more: Partial<Inputs>, workers = 1) => {
      const before = wanted(1, workers, { endpoint: old, nodeLocalLoadBalancing: false, ...more });
      const site = { ...before, endpoint: next, ...more };
      return () => refuse(site, view([RUNNING]), recorded(before), before);
    };
    expect(change({})).toThrow(/workers would lose the API.*Add 192.0.2.20 to cluster.api.sans/s);
    expect(change({ sans: [old] })).not.toThrow();
    expect(change({ nodeLocalLoadBalancing: true })).not.toThrow();
    expect(change({}, 0)).not.toThrow();
  });

  test("gets a new endpoint only if the running controllers have a certificate for it", () => {
    const before = wanted(2, 1, { nodeLocalLoadBalancing: false });
    const [old, running] = [before.endpoint, { ...RUNNING, apiCertificate: API_CERTIFICATE }];
    const change = (endpoint: string, more: Partial<Inputs> = {}, seen = running) => {
      const site = { ...before, endpoint, sans: [old], ...more };
      return () => refuse(site, view([seen, seen]), recorded(before), before);
    };
    expect(change("192.0.2.30")).toThrow(
      /Cilium would lose the API.*of kc1 and kc2.*192.0.2.30 to cluster.api.sans/s,
    );
    expect(change("192.0.2.30")).toThrow("onNextBoot, also change `restart` of each controller.");
    expect(change("other.example.org")).toThrow("the new endpoint other.example.org is not in");
    expect(change("k8s.example.org")).not.toThrow();
    expect(change(address(1))).not.toThrow();
    expect(change("192.0.2.30", { nodeLocalLoadBalancing: true })).not.toThrow();
    // After the loss of all controllers, the old endpoint may be gone too.
    expect(change("192.0.2.30", {}, { ...running, isApiReady: false })).not.toThrow();
  });

  test("two of three controllers do not leave in one change", () => {
    const before = wanted(3);
    expect(() =>
      refuse(wanted(1), view([RUNNING, RUNNING, RUNNING]), recorded(before), before),
    ).toThrow(/kc2 and kc3 would leave.*2 of 3 controllers/);
  });

  test("controllers of hosts that are gone leave if no other one works", () => {
    const before = wanted(3);
    const { kc3 } = before.members;
    if (kc3 === undefined) throw new Error("no members");
    const left = { ...before, members: { kc3 } };
    const replaced = { ...before, members: { kc4: { ...kc3, address: address(4) } } };
    /** Those with the numbers were on a host with `forget: true`. */
    const without = (gone: readonly number[], isApiReady: boolean): ClusterView => {
      const seen = view([RUNNING, RUNNING, { ...RUNNING, isApiReady }]);
      const controllers = seen.controllers.map((one, index): ControllerState => {
        if (!gone.includes(index + 1)) return one;
        return { ...one, k0s: undefined, absence: "not contacted", isForgotten: true };
      });
      return { ...seen, controllers };
    };
    const check = (site: Inputs, seen: ClusterView) => () =>
      refuse(site, seen, recorded(before), before);
    expect(check(left, without([1, 2], false))).not.toThrow();
    expect(check(replaced, without([1, 2, 3], false))).not.toThrow();
    // They may still run: then the API of kc3 answers, and needs one of them.
    expect(check(left, without([1, 2], true))).toThrow("kc1 and kc2 would leave in one change");
    expect(describeRolloutPlan(planClusterSteps(left, without([1, 2], false), before))).toEqual([
      expect.stringMatching(/^1\. blocked: kc1 is dead and is removed/),
      expect.stringMatching(
        /etcd has no quorum: 0 of 3 controllers healthy.* are down\..* recover$/,
      ),
    ]);
  });

  test("the plan has what joins and what leaves, with the quorum", () => {
    const before = wanted(3, 1);
    const { kc3, kw1, ...rest } = before.members;
    if (kc3 === undefined || kw1 === undefined) throw new Error("no members");
    const site = { ...before, members: { ...rest, kw2: { ...kw1, address: address(12) } } };
    const seen = view([RUNNING, RUNNING, RUNNING]);
    expect(describeRolloutPlan(planClusterSteps(site, seen, before))).toEqual([
      "1. kw2 joins",
      "2. kw1 is drained and leaves",
      "3. kc3 is drained and leaves: healthy controllers 3 -> 2 of 2, quorum 2 -> 2",
    ]);
  });

  test("the API knows better than the recorded state which workers there are", () => {
    const site = wanted(1, 2);
    const node = { role: "worker" as const, hasLostData: false, runs: undefined };
    const workers = [
      { ...node, name: "kw1", isHealthy: true },
      { ...node, name: "kw9", isHealthy: false },
    ];
    expect(describeRolloutPlan(planClusterSteps(site, view([RUNNING], { workers }), site))).toEqual(
      ["1. kw9 is dead and is removed", "2. kw2 joins"],
    );
  });

  test("a controller that lost its disk is removed, and joins again", () => {
    const site = wanted(3);
    const seen = view([RUNNING, RUNNING, EMPTY]);
    expect(describeRolloutPlan(planClusterSteps(site, seen, site))).toEqual([
      "1. kc3 is dead and is removed: healthy controllers 2 -> 2 of 2, quorum 2 -> 2",
      "2. kc3 joins: healthy controllers 2 -> 3 of 3, quorum 2 -> 2",
    ]);
  });

  test("a controller that is away is reported, and is not drift", () => {
    const site = wanted(2);
    const state = k0sClusterState(owner, site, view([RUNNING, "stopped"]), recorded(site));
    if (state === undefined) throw new Error("no state");
    expect(state.unavailable).toEqual({ kc2: "the VM does not run" });
    expect(k0sClusterResource.drift(site, state)).toEqual([]);
  });

  test("the recorded state stays while nothing can be read", () => {
    const site = wanted(2);
    const state = k0sClusterState(owner, site, view(["silent", "silent"]), recorded(site));
    expect(state).toMatchObject({ caFingerprint: CA_FINGERPRINT, ownership: "owned" });
    expect(Object.keys(state?.unavailable ?? {})).toEqual(["kc1", "kc2"]);
  });

  const other = CA_FINGERPRINT.replace(/^../, "00");
  test.each([
    ["the only controller", [{ ...RUNNING, caFingerprint: other }]],
    ["one of three", [{ ...RUNNING, caFingerprint: other }, RUNNING, "stopped" as const]],
  ])("the data of another cluster is drift, and shows nothing else: %s", (_, given) => {
    const site = wanted(given.length);
    const seen = view(given);
    const [kc1] = seen.controllers;
    if (kc1?.k0s === undefined) throw new Error("no kc1");
    kc1.k0s = { ...kc1.k0s, etcdMembers: { kc9: "https://192.0.2.99:2380" }, record: undefined };
    const state = k0sClusterState(owner, site, seen, recorded(site));
    const away = given.length === 1 ? {} : { kc3: "the VM does not run" };
    expect(state).toEqual({
      ...recorded(site),
      unavailable: { kc1: "it has the data of another cluster", ...away },
    });
    expect(state && k0sClusterResource.drift(site, state)).toEqual(["unavailable.kc1"]);
    expect(() => refuse(site, seen, recorded(site), site)).toThrow(`kc1 has data of a cluster`);
  });

  test.each([
    ["a failed destroy", STOPPED_BY_DESTROY],
    ["an interrupted restart", REGISTERS_AGAIN],
  ])("k0s that %s stopped is drift, and is resumed", async (_, stopped) => {
    const site = wanted(1);
    const seen = view([{ ...RUNNING, unit: "inactive", isApiReady: false, stopped }]);
    const state = k0sClusterState(owner, site, seen, recorded(site));
    expect(state && k0sClusterResource.drift(site, state)).toEqual(["unavailable.kc1"]);
    // There is no such host.
    await expect(resumeCluster(contextOf(URN), site, seen)).rejects.toThrow("hv1");
  });
});

describe("a cluster with nothing wrong", () => {
  const site = wanted(3, 1);
  const etcd = [1, 2, 3].map((n) => etcdMember(`kc${n}`, { peerAddress: address(n) }));
  const all = ["kc1", "kc2", "kc3"];
  const first = ({ controllers: [seen] }: ClusterView) => {
    if (seen === undefined) throw new Error("no controller");
    return seen;
  };
  const kc1 = first(view([RUNNING, RUNNING, RUNNING]));

  test("is one whose controllers are the members of etcd and answer", () => {
    expect(areWhole(site, observedOf([], etcd, all))).toBe(true);
  });

  test.each<[string, boolean]>([
    ["a controller does not answer", areWhole(site, observedOf([], etcd, ["kc1", "kc2"]))],
    ["a controller is missing in etcd", areWhole(site, observedOf([], etcd.slice(1), all))],
    [
      "etcd has another member",
      areWhole(site, observedOf([], [...etcd, etcdMember("kc9")], [...all, "kc9"])),
    ],
    [
      "a member has another address",
      areWhole(site, observedOf([], [...etcd.slice(1), etcdMember("kc1")], all)),
    ],
  ])("is none if %s", (_, isWhole) => expect(isWhole).toBe(false));

  test("is shown by one controller", () => {
    expect(hasRecordedData(owner, site, recorded(site), kc1)).toBe(true);
    const one: ClusterView = { controllers: [kc1], founder: undefined };
    expect(k0sClusterState(owner, site, one, recorded(site))).toEqual(recorded(site));
  });

  test.each<[string, Partial<typeof RUNNING>]>([
    ["has the data of another CA", { caFingerprint: CA_FINGERPRINT.replace(/^../, "00") }],
    ["has no data", { hasData: false }],
    ["has no record", { record: undefined }],
    ["has the record of another stack", { record: makeOwnershipRecord(FOREIGN, {}) }],
    ["has no valid identity", { identity: { expires: new Date("2020-01-01") } }],
    ["does not answer", { isApiReady: false }],
    ["knows another member of etcd", { etcdMembers: { "": "https://192.0.2.99:2380" } }],
  ])("is not shown by a controller that %s", (_, more) => {
    const seen = { ...kc1, k0s: { ...(kc1.k0s ?? RUNNING), ...more } };
    expect(hasRecordedData(owner, site, recorded(site), seen)).toBe(false);
  });
});

describe("the identity", () => {
  test("that no controller has is drift, and is made without another kubeconfig", () => {
    const site = wanted(2);
    const lost = view([{ ...RUNNING, identity: undefined }, "silent"]);
    const state = k0sClusterState(owner, site, lost, recorded(site));
    expect(state).toMatchObject({ kubeconfigStatus: LOST });
    if (state === undefined) throw new Error("no state");
    expect(k0sClusterResource.drift(site, state)).toEqual(["kubeconfigStatus"]);
    expect(k0sClusterResource.predict(site, state)).toMatchObject({
      kubeconfig: recorded(site).kubeconfig,
      kubeconfigStatus: "valid",
    });
  });
});

describe("the kubeconfig", () => {
  test("stays the same while it is valid", () => {
    const site = wanted(1);
    expect(k0sClusterResource.drift(site, recorded(site))).toEqual([]);
    expect(k0sClusterResource.predict(site, recorded(site))).toMatchObject({
      kubeconfig: recorded(site).kubeconfig,
    });
  });

  test.each<[string, Partial<Inputs>, Partial<State>]>([
    ["another endpoint", { endpoint: "k8s.example.org" }, {}],
    ["another CA", {}, { caFingerprint: CA_FINGERPRINT.replace(/^../, "00") }],
    ["none", {}, { kubeconfig: "" }],
  ])("is made again: %s", (_, more, state) => {
    const site = wanted(1);
    const before = { ...recorded(site), ...state };
    const news = { ...site, ...more };
    expect(k0sClusterResource.drift(news, before)).toEqual(["kubeconfigStatus"]);
    expect(k0sClusterResource.predict(news, before)).toMatchObject({ kubeconfig: UNKNOWN_VALUE });
  });

  test("keeps its identity where only the endpoint changes", () => {
    const [at, moved] = ["192.0.2.20", "k8s.example.org"].map((endpoint) =>
      recorded(wanted(1, 0, { endpoint })),
    );
    const server = "https://k8s.example.org:6443";
    expect(withApiUrl(at?.kubeconfig ?? "", server)).toBe(moved?.kubeconfig);
  });

  test("is renewed sixty days before it expires", () => {
    jest.useFakeTimers({ now: new Date("2126-09-01") });
    const before = k0sClusterResource.drift(wanted(1), recorded(wanted(1)));
    jest.setSystemTime(new Date("2126-09-05"));
    const after = k0sClusterResource.drift(wanted(1), recorded(wanted(1)));
    jest.useRealTimers();
    expect([before, after]).toEqual([[], ["kubeconfigStatus"]]);
  });
});
