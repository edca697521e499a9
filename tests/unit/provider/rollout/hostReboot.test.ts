/** What a reboot of a hypervisor does to the cluster: in words, and when it is refused. */
import type { K0sRole } from "../../../../src/contract/names";
import { clusterConfigSchema } from "../../../../src/contract/resources/config";
import type { ClusterConfig } from "../../../../src/contract/resources/config";
import {
  describeHostReboot,
  membersOnHost,
  rebootQuorumRefusals,
} from "../../../../src/provider/rollout/hostReboot";
import type { ObservedMember } from "../../../../src/clients/k0s/members";
import { findStepBlockers } from "../../../../src/provider/rollout/planBlockers";
import { describeBlocker } from "../../../../src/provider/rollout/planText";
import { member } from "../clusterStandIns";

const roleOf = (name: string): K0sRole => (name.startsWith("c") ? "controller" : "worker");

/** `hv1: "c1 w1"`: host -> members. */
function configOf(hosts: Record<string, string>): ClusterConfig {
  const members = Object.entries(hosts).flatMap(([host, names]) =>
    names
      .split(" ")
      .map((name) => [name, { host, address: "192.0.2.1", role: roleOf(name) }] as const),
  );
  return clusterConfigSchema.parse({
    name: "lab",
    members: Object.fromEntries(members),
    drain: {},
  });
}

/** `w1-` is down. */
const observed = (names: string): ObservedMember[] =>
  names.split(" ").map((text) => {
    const name = text.replace("-", "");
    const { etcd, ...worker } = member(name, { role: roleOf(name), isHealthy: text === name });
    return roleOf(name) === "worker" ? worker : { ...worker, ...(etcd && { etcd }) };
  });

const SPREAD = configOf({ hv1: "c1 c4 w3", hv2: "w2 c2 w1", hv3: "c3 c5" });

test("the members of a host are those of the site, by name", () => {
  expect(membersOnHost(SPREAD, "hv2").map(({ name }) => name)).toEqual(["c2", "w1", "w2"]);
  expect(membersOnHost(SPREAD, "hv9")).toEqual([]);
});

describe("the preview names who is drained, and the controllers that remain", () => {
  const THREE = configOf({ hv1: "c1 w3", hv2: "c2 w1 w2", hv3: "c3" });
  const ALL = "c1 c2 c3 w1 w2 w3";

  test.each([
    ["hv2", ALL, "c2, w1 and w2 are drained first, healthy controllers 3 -> 2 of 3"],
    ["hv3", ALL, "c3 is drained first, healthy controllers 3 -> 2 of 3"],
    ["hv2", "c1 c2 c3 w1 w2 w3-", /-> 2 of 3; blocked now: w3 is down; repair them first/],
    ["hv2", "c1 c2 c3- w1 w2 w3", /blocked now: c3 is down/],
  ])("%s with %s", (host, names, text) => {
    expect(describeHostReboot(THREE, host, observed(names))).toMatch(text);
  });

  test("a drained hypervisor counts as down", () => {
    const members = observed(ALL).map((one) => ({
      ...one,
      ...(one.name === "w3" && { drainedHost: "hv3" }),
    }));
    expect(describeHostReboot(THREE, "hv2", members)).toMatch(
      /blocked now: w3 is down; undrain the hypervisor of w3 first: pulumi-microvm undrain/,
    );
    expect(describeHostReboot(THREE, "hv1", members)).not.toContain("blocked");
  });

  test("a drained controller is not a reason to restore a backup", () => {
    const members = observed("c1 c2- c3 w1 w2 w3").map((one) => ({
      ...one,
      ...(one.name === "c3" && { drainedHost: "hv3" }),
    }));
    expect(describeHostReboot(THREE, "hv1", members)).toMatch(
      /no quorum: 1 of 3 .*; undrain the hypervisor of c3 first/,
    );
  });

  test("pods stay where there is no other node for them", () => {
    const one = configOf({ hv1: "c1", hv2: "w1 w2" });
    const kept = "w1 and w2 are only cordoned (no other node takes their pods)";
    expect(describeHostReboot(one, "hv2", observed("c1 w1 w2"))).toBe(kept);
    expect(describeHostReboot(one, "hv1", observed("c1 w1 w2"))).toMatch(/^c1 is drained first/);
  });

  test("a cluster of one controller may reboot, without its API meanwhile", () => {
    const one = configOf({ hv1: "c1 w1", hv2: "w2" });
    expect(rebootQuorumRefusals(one, "hv1")).toEqual([]);
    expect(describeHostReboot(one, "hv1", observed("c1 w1 w2"))).toBe(
      "c1 and w1 are drained first, healthy controllers 1 -> 0 of 1; " +
        "the API is unavailable meanwhile",
    );
    expect(describeHostReboot(one, "hv2", undefined)).toBe(
      "w2 is drained first; the API does not answer now",
    );
  });
});

test("a worker that the site stops is neither drained nor missed", () => {
  const { members, ...rest } = configOf({ hv1: "c1 w1", hv2: "w2" });
  const stopped = { ...members, w2: { ...members["w2"], running: false } };
  const config = clusterConfigSchema.parse({ ...rest, members: stopped });
  const [c1, w1, w2] = observed("c1 w1 w2-");
  const all = [c1, w1, w2 && { ...w2, isStopped: true }].flatMap((one) => one ?? []);
  expect(membersOnHost(config, "hv2")).toEqual([
    { name: "w2", hostName: "w2", role: "worker", isStopped: true },
  ]);
  expect(describeHostReboot(config, "hv2", all)).toBe("its members are stopped");
  expect(describeHostReboot(config, "hv1", all)).not.toContain("blocked");
});

describe("a layout that costs the quorum is refused", () => {
  test.each<[string, Record<string, string>, boolean]>([
    ["one of one", { hv1: "c1" }, false],
    ["one of two", { hv1: "c1", hv2: "c2" }, false],
    ["one of three", { hv1: "c1", hv2: "c2 c3" }, false],
    ["two of three", { hv1: "c1 c2", hv2: "c3" }, true],
    ["two of four", { hv1: "c1 c2", hv2: "c3 c4" }, true],
    ["two of five", { hv1: "c1 c2", hv2: "c3 c4 c5" }, false],
    ["three of three", { hv1: "c1 c2 c3" }, true],
    ["workers only", { hv1: "w1 w2", hv2: "c1 c2 c3" }, false],
  ])("%s", (_, hosts, isRefused) => {
    expect(rebootQuorumRefusals(configOf(hosts), "hv1")).toHaveLength(isRefused ? 1 : 0);
  });

  test("the message names the controllers and the remedy", () => {
    const [reason] = rebootQuorumRefusals(configOf({ hv1: "c1 c2 w1", hv2: "c3" }), "hv1");
    expect(reason && describeBlocker(reason)).toBe(
      "the cluster would lose its quorum: c1 and c2 are 2 of its 3 controllers, and 2 must run; " +
        "set rebootPolicy: never for this hypervisor, " +
        "or spread the controllers over three hypervisors, or set `cluster.running: false`",
    );
  });
});

describe("the gate of a reboot", () => {
  const codes = (names: string, own: string, maxUnavailable = 1): string[] =>
    findStepBlockers(
      { members: [], maxUnavailable },
      observed(names),
      "reboot",
      own.split(" "),
    ).map(({ code }) => code);

  test.each([
    ["the host's own members may be more than maxUnavailable", "c1 c2 c3 w1 w2", "c2 w1 w2", []],
    ["another member is down", "c1 c2 c3 w1 w2-", "c2 w1", ["others-down"]],
    ["another controller is down", "c1 c2- c3 w1", "w1", ["others-down"]],
    ["one of its own members is down", "c1 c2 c3 w1-", "c2 w1", []],
    ["etcd has no quorum", "c1 c2- c3- w1", "w1", ["no-quorum"]],
    ["all of its members are down: nothing is lost", "c1 c2- c3- w1-", "c2 w1", []],
    ["it would cost the quorum", "c1 c2 c3", "c1 c2", ["quorum-on-host"]],
  ])("%s", (_, names, own, expected) => {
    expect(codes(names, own)).toEqual(expected);
    // Nothing else may be down, whatever the site allows.
    expect(codes(names, own, 9)).toEqual(expected);
  });
});
