/** Which action a change of a VM requires, and the reason. */
import * as fc from "fast-check";
import { CHANGE_KINDS, changeKind } from "../../../../../src/contract/changes/kinds";
import type { VmState } from "../../../../../src/contract/changes/effects";
import type { KindName } from "../../../../../src/contract/changes/kinds";
import type { VmSpec, State } from "../../../../../src/provider/resources/vm/state";
import {
  decideVmEffect,
  explainVmChange,
  classifyVmState,
} from "../../../../../src/provider/resources/vm/decision";
import { path, runningVm as running, siteVm as wanted } from "../vm/changedVm";
import { microVmDrift } from "../../../../../src/provider/resources/microVm";

const AS_INSTALLED = { runner: path("runner-a"), toplevel: path("system-a") };

const CASES: [string, Partial<VmSpec>, Partial<State> | undefined, string, RegExp][] = [
  ["does not exist", {}, undefined, "start", /does not run/],
  ["does not run", {}, { running: false, booted: "", system: "" }, "start", /does not run/],
  ["must stop", { running: false }, {}, "stop", /running is false/],
  ["must stay stopped", { running: false }, { running: false }, "nextStart", /does not run/],
  ["has another system", {}, {}, "live", /system changes, the hardware does not/],
  ["has other hardware", { hardware: "i" }, {}, "restart", /hardware changes/],
  ["has unknown hardware", {}, { bootedHardware: "" }, "restart", /unknown/],
  ["does not report its system", {}, { system: "" }, "restart", /does not report/],
  ["cannot be switched", { liveSwitch: false }, {}, "restart", /flake does not allow/],
  ["has no address", { address: "" }, {}, "restart", /no address/],
  ["has no pinned key", {}, { guestHostKey: "" }, "restart", /no SSH host key/],
  ["has updatePolicy restart", { updatePolicy: "restart" }, {}, "restart", /updatePolicy/],
  ["has updatePolicy onNextBoot", { updatePolicy: "onNextBoot" }, {}, "nextStart", /updatePolicy/],
  ["gets another address", {}, { address: "192.0.2.30" }, "restart", /address .*\.30 -> .*\.31/],
  ["gets another host name", { hostName: "b" }, { hostName: "a" }, "restart", /host name changes/],
  ["has an unrecorded address", { hostName: "b" }, {}, "live", /system changes/],
  ["has not answered since its start", {}, { status: "starting" }, "restart", /has not answered/],
  ["is in a live switch", {}, { status: "activating" }, "live", /system changes/],
  ["lost its tap", { bridge: "br0", ...AS_INSTALLED }, { taps: ["missing"] }, "restart", /tap/],
  ["has a free tap", { bridge: "br0", ...AS_INSTALLED }, { taps: ["none"] }, "nothing", /^$/],
  [
    "waits for its next start with another address",
    { updatePolicy: "onNextBoot" },
    { address: "192.0.2.30" },
    "nextStart",
    /updatePolicy/,
  ],
  ["has a new restart text", { restart: "2" }, {}, "restart", /`restart`/],
  [
    "has a new restart text and another system",
    { restart: "2", updatePolicy: "onNextBoot" },
    {},
    "restart",
    /`restart`/,
  ],
  ["was started with it", {}, { booted: path("runner-b"), system: "" }, "nothing", /^$/],
  ["was switched to it", {}, { system: path("system-b") }, "nothing", /^$/],
  [
    "was switched to it by hand but has other hardware",
    { hardware: "i" },
    { system: path("system-b") },
    "restart",
    /hardware changes/,
  ],
  [
    "was switched to another system by hand",
    {},
    { booted: path("runner-b"), system: path("system-c") },
    "live",
    /system changes/,
  ],
];

test.each(CASES)("a VM that %s", (_, input, state, effect, reason) => {
  const decision = decideVmEffect(wanted(input), state === undefined ? undefined : running(state));
  expect(decision.effect).toBe(effect);
  expect(decision.reason).toMatch(reason);
});

describe("for any VM", () => {
  const any = fc.record({
    booted: fc.constantFrom(path("runner-a"), path("runner-b")),
    system: fc.constantFrom("", path("system-a"), path("system-b")),
    bootedHardware: fc.constantFrom("", "h", "i"),
    guestHostKey: fc.constantFrom("", "ssh-ed25519 AAAA"),
  });
  const policy = fc.constantFrom("live" as const, "restart" as const, "onNextBoot" as const);

  test("the random states lead to every effect", () => {
    const effects = fc
      .sample(fc.tuple(any, policy), 1000)
      .map(
        ([state, updatePolicy]) => decideVmEffect(wanted({ updatePolicy }), running(state)).effect,
      );
    expect(new Set(effects)).toEqual(new Set(["nothing", "nextStart", "live", "restart"]));
  });

  test("a switch requires the same hardware, and never contradicts the policy", () => {
    fc.assert(
      fc.property(any, policy, (state, updatePolicy) => {
        const { effect } = decideVmEffect(wanted({ updatePolicy }), running(state));
        if (effect === "live") {
          expect(updatePolicy).toBe("live");
          expect(state.booted === path("runner-b") || state.bootedHardware === "h").toBe(true);
          expect(state.system).not.toBe("");
        }
        if (updatePolicy === "onNextBoot") expect(["nothing", "nextStart"]).toContain(effect);
      }),
    );
  });

  test("after a switch or a restart, no action is required", () => {
    fc.assert(
      fc.property(any, policy, (before, updatePolicy) => {
        const input = wanted({ updatePolicy });
        const { effect } = decideVmEffect(input, running(before));
        const after: Partial<State> =
          effect === "live"
            ? { ...before, system: input.toplevel }
            : { booted: input.runner, system: input.toplevel, bootedHardware: "h" };
        if (effect === "live" || effect === "restart") {
          expect(decideVmEffect(input, running(after))).toEqual({ effect: "nothing", reason: "" });
        }
      }),
    );
  });
});

test("the preview's words", () => {
  expect(explainVmChange(wanted(), running())).toBe(
    "kw1: live switch, it keeps running: the system changes, the hardware does not",
  );
  expect(
    explainVmChange(wanted({ memoryTargetMiB: 128 }), running({ system: path("system-b") })),
  ).toBe("kw1: memory target, without a restart");
  expect(
    explainVmChange(wanted({ memoryTargetMiB: 128, updatePolicy: "onNextBoot" }), running()),
  ).toBe(
    "kw1: installed, takes effect when it starts: updatePolicy is onNextBoot; " +
      "memory target, from its next start at the latest",
  );
  expect(explainVmChange(wanted(), running({ system: path("system-b") }))).toBeUndefined();
});

test("the hardware parts that the site changes are shown with old and new value", () => {
  const parts = { vcpu: "1", memory: "192 MiB", shares: "none" };
  const before = wanted({ hardwareParts: parts });
  const after = wanted({ hardware: "i", hardwareParts: { ...parts, memory: "224 MiB", mac: "x" } });
  const text = "kw1: restarts: the hardware changes";
  expect(explainVmChange(after, running(), before)).toBe(
    `${text} (memory 192MiB -> 224MiB, mac none -> x)`,
  );
  expect(explainVmChange({ ...after, restart: "1" }, running(), before)).toContain(
    "`restart` was changed; the hardware changes (memory 192MiB -> 224MiB",
  );
  // After a change in the flake, and in a state from before parts were recorded.
  expect(explainVmChange({ ...after, hardwareParts: parts }, running(), before)).toBe(text);
  expect(explainVmChange(after, running(), wanted())).toBe(text);
});

describe("a tap of a running VM", () => {
  const bridged = (more: Partial<VmSpec> = {}): VmSpec =>
    wanted({ bridge: "br0", ...AS_INSTALLED, ...more });
  const drift = (taps: string[], more: Partial<VmSpec> = {}): string[] =>
    microVmDrift(bridged(more), running({ taps }));

  test.each([[["none"]], [["down"]], [["br1"]], [["none", "missing"]]])(
    "%j is connected again, without a restart",
    (taps) => {
      expect(drift(taps)).toEqual(["taps"]);
      const line = explainVmChange(bridged(), running({ taps }));
      expect(line).toBe("kw1: its tap is connected to br0 again, without a restart");
    },
  );

  test.each([[["missing"]], [["missing", "none"]], [["missing", "br1"]]])(
    "%j takes a restart: its own is the first",
    (taps) => {
      expect(drift(taps)).toEqual(["taps"]);
      expect(explainVmChange(bridged(), running({ taps }))).toBe(
        "kw1: restarts: its tap is missing",
      );
    },
  );

  test("is connected with a live switch, and not with a restart", () => {
    const cut = running({ taps: ["none"] });
    expect(explainVmChange(wanted({ bridge: "br0" }), cut)).toMatch(
      /live switch.*; its tap is connected/,
    );
    expect(explainVmChange(bridged({ restart: "1" }), cut)).toBe(
      "kw1: restarts: `restart` was changed",
    );
  });

  test.each([[["br0"]], [["none", "br0"]], [[]]])("%j is as it should be", (taps) => {
    expect(drift(taps)).toEqual([]);
    expect(explainVmChange(bridged(), running({ taps }))).toBeUndefined();
  });

  test("is not looked at where the site has no bridge to look for", () => {
    expect(drift(["none"], { bridge: undefined })).toEqual([]);
  });
});

/** Each cell of the table for the kinds that are compared here. */
describe("the table decides", () => {
  const STATES: Readonly<Record<VmState, Partial<State>>> = {
    running: {},
    switchedLive: { booted: path("runner-0") },
    imported: { bootedHardware: "" },
    startFailed: { status: "starting" },
    stopped: { running: false, booted: "", system: "", bootedHardware: "" },
  };
  const CHANGES: Partial<Record<KindName, [Partial<VmSpec>, Partial<State>]>> = {
    system: [{}, {}],
    hardware: [{ hardware: "i" }, {}],
    address: [{}, { address: "192.0.2.30" }],
    hostName: [{ hostName: "b" }, { hostName: "a" }],
    restart: [{ restart: "1", ...AS_INSTALLED }, {}],
    tapMissing: [{ bridge: "br0", ...AS_INSTALLED }, { taps: ["missing"] }],
  };
  const rows = Object.entries(CHANGES).flatMap(([kind, change]) =>
    Object.entries(STATES).map(([name, state]) => ({ kind, name, change, state })),
  );

  test.each(rows)("$kind of a VM that is $name", ({ kind, name, change, state }) => {
    const [input, seen] = change;
    const vm = running({ ...state, ...(state.running === false ? {} : seen) });
    const isStopped = !vm.running;
    expect(Object.keys(STATES)).toContain(classifyVmState(vm));
    expect(classifyVmState(vm)).toBe(name);
    const { effect } = decideVmEffect(wanted({ running: !isStopped, ...input }), vm);
    const row: Partial<Record<string, string>> = changeKind(kindNamed(kind)).vms;
    // A record alone is not a decision, and unknown hardware does not count as a change.
    const expected = row[name] === "recorded" ? "nothing" : row[name];
    expect(effect).toBe(expected);
  });

  function kindNamed(name: string): KindName {
    const found = Object.keys(CHANGE_KINDS).find((one): one is KindName => one === name);
    if (found === undefined) throw new Error(name);
    return found;
  }
});
