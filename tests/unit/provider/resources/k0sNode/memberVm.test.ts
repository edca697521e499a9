/** Who changes the VM of a member: `MicroVm` until it has joined, then its `K0sNode`. */
import type { ProviderNotice } from "../../../../../src/contract/notices";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { withPulumiLifecycle } from "../../../../../src/provider/lifecycle/lifecycle";
import { ownPart, inputsLeftToK0sNode } from "../../../../../src/provider/resources/microVm/member";
import { k0sNodeResource } from "../../../../../src/provider/resources/k0sNode";
import { vmChangeEffect, vmChange } from "../../../../../src/provider/resources/k0sNode/vm";
import { activate } from "../../../../../src/provider/resources/vm/activation";
import { decideVmEffect, explainVmChange } from "../../../../../src/provider/resources/vm/decision";
import {
  importedVmInputs,
  withInstalledSystem,
} from "../../../../../src/provider/resources/vm/memberVm";
import { memberVmSchema } from "../../../../../src/contract/resources/vm";
import type { MemberVmInputs } from "../../../../../src/contract/resources/vm";
import { microVmState } from "../../../../../src/provider/resources/vm/state";
import type { VmSpec, State } from "../../../../../src/provider/resources/vm/state";
import { toPropertyMap } from "../../../../../src/base/wire";
import type { WireMap } from "../../../../../src/base/wire";
import { urn } from "../../../../grpc/providerProcess";
import { vmFacts } from "../../../../grpc/vmFacts";
import { path, runningVm, siteVm } from "../vm/changedVm";
import { contextOf } from "../../context";
import { wantedOf } from "../../clusterStandIns";
import { microVmDrift } from "../../../../../src/provider/resources/microVm";

const MEMBER = { member: "production" };
const site = (more: Partial<VmSpec> = {}): VmSpec => siteVm({ name: "w1", ...MEMBER, ...more });
const joined = (more: Partial<State> = {}): State => runningVm({ ...MEMBER, ...more });

const AS_WANTED = {
  runner: path("runner-b"),
  toplevel: path("system-b"),
  booted: path("runner-b"),
  system: path("system-b"),
};
const STOPPED = { running: false, booted: "", system: "", bootedHardware: "" };

test("the record that a VM has joined changes nothing else, also of an imported one", () => {
  const state = joined({ member: "", restart: "1", bootedHardware: "" });
  const wanted = site({ restart: "2", hardware: "i" });
  expect(vmChange({ wanted, state })).toBe("record");
  const recorded = withInstalledSystem(wanted, state);
  expect(decideVmEffect(recorded, state).effect).toBe("nothing");
  expect(recorded).toMatchObject({ runner: state.runner, restart: "1", member: "production" });
});

test.each<[string, string[]]>([
  ["is lost", []],
  ["is damaged", ["record\tvms\tw1\t{"]],
])("a VM keeps its `restart` and its cluster if its record %s", (_, lines) => {
  const vm = { name: "w1", phase: "ready", hostKey: "ssh-ed25519 AAAA", restart: "2" } as const;
  const recorded = joined({ restart: "1" });
  const seen = (more: string[]): State | undefined =>
    microVmState(parseHostFacts("h", more, 1), site(), { urn: urn("MicroVm") }, recorded);
  const unrecorded = vmFacts(vm).filter((line) => !/^(record\tvms|probed)/.test(line));
  expect(seen([...unrecorded, ...lines, "probed"])).toMatchObject({ restart: "1", ...MEMBER });
  expect(seen(vmFacts(vm))).toMatchObject({ restart: "2", member: "" });
});

test("an imported VM needs nothing, whatever the site wants of it", () => {
  const wanted = site({ hardware: "i", restart: "2", running: false, bridge: "br0" });
  const state = joined({ bootedHardware: "", taps: ["missing"] });
  expect(vmChange({ wanted, state })).toBe("stop");
  expect(vmChange({ wanted: importedVmInputs(wanted, state), state })).toBe("");
});

test.each<[string, Partial<State>]>([
  ["is stopped", { ...STOPPED, autostart: false }],
  ["has crashed, or is booting", STOPPED],
  ["has an interrupted start", { status: "switching" }],
])("an imported VM that %s is left alone", (_, more) => {
  const state = joined(more);
  expect(vmChange({ wanted: importedVmInputs(site(), state), state })).toBe("");
});

describe("MicroVm", () => {
  test.each<[string, Partial<VmSpec>, Partial<State>]>([
    ["another system", {}, {}],
    ["other hardware", { hardware: "i" }, {}],
    ["a new `restart`", { restart: "2" }, {}],
    ["a stop", { running: false }, {}],
    ["a missing tap", { bridge: "br0" }, { taps: ["missing"] }],
    ["an interrupted change", {}, { status: "switching", stale: true }],
  ])("leaves %s to K0sNode", (_, input, state) => {
    const [wanted, found] = [site(input), joined(state)];
    expect(decideVmEffect(ownPart(wanted, found), found).effect).toBe("nothing");
    expect(explainVmChange(ownPart(wanted, found), found)).toBeUndefined();
    expect(microVmDrift(wanted, found)).toEqual([]);
    expect(inputsLeftToK0sNode(wanted, found)).toEqual(
      expect.arrayContaining(["runner", "toplevel", "restart", "running"]),
    );
  });

  test.each<[string, Partial<VmSpec>, Partial<State>, string]>([
    ["now", {}, AS_WANTED, "without a restart"],
    ["if K0sNode restarts it", { hardware: "i" }, {}, "from its next start at the latest"],
  ])("sets a memory target %s", (_, input, state, when) => {
    const [wanted, found] = [site({ memoryTargetMiB: 128, ...input }), joined(state)];
    expect(explainVmChange(ownPart(wanted, found), found)).toBe(`w1: memory target, ${when}`);
  });

  test("starts a member on its installed system", () => {
    const [wanted, found] = [site({ restart: "2" }), joined(STOPPED)];
    const own = ownPart(wanted, found);
    expect(decideVmEffect(own, found).effect).toBe("start");
    expect(own).toMatchObject({ runner: path("runner-a"), restart: "", member: "production" });
    expect(inputsLeftToK0sNode(wanted, found)).not.toContain("running");
  });

  test("does not finish an interrupted live switch, also if it sets a memory target", async () => {
    const vm = { name: "w1", phase: "activating", hostKey: "ssh-ed25519 AAAA", ...MEMBER } as const;
    const facts = parseHostFacts("h", vmFacts(vm), 1);
    const context = contextOf(urn("MicroVm"));
    Object.assign(context.pool, { get: () => ({ operate: () => Promise.resolve(facts) }) });
    const wanted = site({ host: "h", memoryTargetMiB: 128 });
    const observed = microVmState(facts, wanted, context);
    const found = { facts, observed, isKnown: true };
    const state = await activate(context, ownPart(wanted, observed), found);
    expect(state.status).toBe("activating");
  });

  test("keeps the taps and the start at boot", () => {
    const found = joined({ taps: ["none"], autostart: false });
    expect(microVmDrift(site({ bridge: "br0" }), found)).toEqual(["taps", "autostart"]);
  });

  test("starts a renamed member, which stays one", () => {
    const found = joined({ ...STOPPED, runner: "", toplevel: "" });
    expect(ownPart(site(), found)).toMatchObject({ runner: path("runner-b"), ...MEMBER });
  });

  test.each<[string, Partial<VmSpec>, Partial<State>]>([
    ["has not joined", {}, { member: "" }],
    ["has lost its role", { member: undefined }, {}],
  ])("changes a VM that %s", (_, input, state) => {
    const [wanted, found] = [site(input), joined(state)];
    expect(decideVmEffect(ownPart(wanted, found), found).effect).toBe("live");
    expect(ownPart(wanted, found).member).toBeUndefined();
    expect(inputsLeftToK0sNode(wanted, found)).toEqual([]);
  });
});

describe("K0sNode", () => {
  test.each<[string, Partial<VmSpec>, Partial<State>, string]>([
    ["runs what the site wants", {}, AS_WANTED, ""],
    ["has joined just now", {}, { member: "" }, "record"],
    ["has never joined, and is stopped", { running: false }, { member: "", ...STOPPED }, ""],
    ["has joined, and was read before it ran", {}, { member: "", ...STOPPED }, ""],
    ["has another system", {}, {}, "live"],
    ["has other hardware", { hardware: "i" }, {}, "restart"],
    ["must stop", { running: false }, {}, "stop"],
    ["does not run", {}, STOPPED, "start"],
    ["waits for its next boot", { updatePolicy: "onNextBoot" }, {}, "install"],
    [
      "has installed it for its next boot",
      { updatePolicy: "onNextBoot" },
      { runner: path("runner-b"), toplevel: path("system-b") },
      "",
    ],
    [
      "is stopped with another system",
      { running: false },
      { ...STOPPED, autostart: false },
      "install",
    ],
    [
      "is stopped, and would start with its host",
      { running: false },
      { ...AS_WANTED, ...STOPPED },
      "install",
    ],
    ["has an interrupted change", {}, { ...AS_WANTED, status: "activating" }, "finish"],
  ])("a VM that %s", (_, input, state, pending) => {
    expect(vmChange({ wanted: site(input), state: joined(state) })).toBe(pending);
  });

  test("that does not run its installed system changes with its updatePolicy", () => {
    const of = (updatePolicy: MemberVmInputs["updatePolicy"], imported = false): WireMap => {
      const vm = memberVmSchema.parse({ runner: path("runner-b"), updatePolicy });
      return toPropertyMap(wantedOf("w1", { vm, imported }));
    };
    const state = { status: "ready", memberId: "", pending: "", stale: true };
    const changes = (before: WireMap, now: WireMap): string[] =>
      [
        ...withPulumiLifecycle(k0sNodeResource)
          .diff({ ...before, ...state }, before, now, [])
          .keys(),
      ].sort();
    expect(changes(of("onNextBoot"), of("onNextBoot"))).toEqual([]);
    expect(changes(of("onNextBoot"), of("live"))).toEqual(["stale", "vm.updatePolicy"]);
    expect(changes(of("onNextBoot", true), of("live", true))).toEqual([]);
  });

  const old = { closure: path("system-a"), k0sUnit: "u" };
  const next = { closure: path("system-b"), k0sUnit: "u" };
  test.each<[string, Partial<VmSpec>, Partial<State>, object, object | undefined, string]>([
    ["a package", {}, {}, next, old, "live"],
    ["k0s's configuration", {}, {}, { ...next, k0sUnit: "v" }, old, "restart"],
    ["k0s's version", {}, {}, { ...next, k0sVersion: "1.37.0+k0s.0" }, old, "restart"],
    ["a system after a change that failed", {}, { system: path("system-c") }, next, old, "restart"],
    ["a system of which nothing is recorded", {}, {}, next, undefined, "restart"],
    ["the hardware", { hardware: "i" }, {}, old, old, "restart"],
    ["a stop", { running: false }, {}, old, old, "stop"],
    ["a start", {}, STOPPED, next, old, "start"],
    ["an interrupted start", {}, { ...AS_WANTED, status: "switching" }, next, old, "start"],
    ["an interrupted switch", {}, { ...AS_WANTED, status: "activating" }, next, old, "live"],
  ])("the effect of %s", (_, input, state, now, before, effect) => {
    const found = { wanted: site(input), state: joined(state) };
    const earlier = before && wantedOf("w1", before);
    expect(vmChangeEffect(found, wantedOf("w1", now), earlier)).toBe(effect);
  });

  const live = "the system changes, the hardware does not";
  test.each<[string, string, object, string, string]>([
    ["restarts k0s", "1.37.0+k0s.0", {}, "k0sRestart", `${live}; k0s restarts, drained first`],
    ["keeps k0s running", "1.36.3+k0s.2", {}, "live", live],
    [
      "waits for the next boot",
      "1.37.0+k0s.0",
      { updatePolicy: "onNextBoot" },
      "nextStart",
      "updatePolicy is onNextBoot",
    ],
  ])("a preview says that a change %s", async (_, k0sVersion, policy, effect, reason) => {
    const wanted = { runner: path("runner-b"), hardware: "h", closureInfo: path("closure-info") };
    const vm = memberVmSchema.parse({ ...wanted, liveSwitch: true, ...policy });
    const before = wantedOf("w1", { closure: path("system-a"), vm });
    const inputs = wantedOf("w1", { closure: path("system-b"), vm, k0sVersion });
    const runs = { runner: path("runner-a"), toplevel: path("system-a"), system: path("system-a") };
    const hostKey = "ssh-ed25519 AAAA";
    const lines = vmFacts({ name: "w1", phase: "ready", hostKey, ...runs, ...MEMBER });
    const facts = parseHostFacts("h", [`hardware\tw1\t${runs.runner}\th`, ...lines], 1);
    const notices: ProviderNotice[] = [];
    const context = contextOf(urn("K0sNode"), { notice: (one) => notices.push(one) });
    Object.assign(context.pool, { get: () => ({ read: () => Promise.resolve(facts) }) });
    const change = { isNew: false, inputs, before, observed: undefined };
    expect(await k0sNodeResource.explain?.(context, change)).toMatch(new RegExp(`: ${reason}$`));
    expect(notices).toMatchObject([{ kind: "plan", effect, reason }]);
  });
});
