/** What the loss of each hypervisor would cost, in `status` and in the comment. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { buildClusterLayout } from "../../../../src/commands/stack/hostLoss/layout";
import { tabulateStack } from "../../../../src/commands/status/findings/observedStack";
import {
  assessHostLosses,
  worsenedHostLosses,
} from "../../../../src/commands/stack/hostLoss/losses";
import { hostLossesOfPlan } from "../../../../src/commands/plan/losses";
import { SecretHidingReader } from "../../../../src/commands/pulumi/values";
import { hostLossTable } from "../../../../src/commands/plan/report/sections";
import { parseStackExport } from "../../../../src/commands/stack/state";
import { checkout } from "../../../../dev/lab/paths";
import type {
  DeclaredResource,
  Layout,
  LayoutMember,
} from "../../../../src/commands/stack/hostLoss/layout";
import type { ResourceState } from "../../../../src/commands/pulumi/events";
import { statusOf } from "../status/statusOf";

const member = (
  role: LayoutMember["role"],
  hypervisor: string,
  more: Partial<LayoutMember> = {},
): LayoutMember => ({
  ...{ role, hypervisor, address: "192.0.2.99", isRunning: true, memoryMiB: 1024 },
  ...{ hasGitea: false, cephZone: undefined, ...more },
});
const HOSTS = ["hv1", "hv2", "hv3"];
const controllers = HOSTS.map((host) => member("controller", host));
const workers = HOSTS.map((host) => member("worker", host, { cephZone: host }));
const losses = (changes: Partial<Layout> = {}) =>
  assessHostLosses({
    ...{ hypervisors: HOSTS, members: [...controllers, ...workers] },
    ...{ endpoint: "192.0.2.20", hasBackups: true, ...changes },
  });
const withMembers = (...members: LayoutMember[]) => losses({ members });

test("with one of three hypervisors down, the loss of another one costs the quorum", () => {
  const layout = {
    hypervisors: HOSTS,
    members: [...controllers, ...workers],
    endpoint: "192.0.2.20",
    hasBackups: true,
  };
  const rows = assessHostLosses(layout, [], ["hv2"]);
  expect(rows.map(({ quorum }) => quorum)).toEqual(["lost", "kept", "lost"]);
  expect(rows.map(({ cephZones }) => cephZones?.remaining)).toEqual([1, 2, 1]);
  const hosts = [{ host: "hv2", reason: "no route", remedy: "", orphans: [] }];
  const { text } = statusOf({ ...tabulateStack({ hosts, resources: [] }), losses: rows });
  expect(text).toContain("if a hypervisor failed, with hv2 counted as down:");
});

test("three hypervisors with a virtual IP survive the loss of each", () => {
  expect(losses()).toEqual(
    HOSTS.map((hypervisor) => ({
      ...{ hypervisor, quorum: "kept", endpoint: "kept", gitea: "none", backup: "kept" },
      cephZones: { remaining: 2, all: 3 },
      workerMemoryMiB: { remaining: 2048, all: 3072 },
    })),
  );
});

test.each([
  ["two controllers", ["hv1", "hv2"], ["lost", "lost", "kept"]],
  ["two of three on one host", ["hv1", "hv1", "hv2"], ["lost", "kept", "kept"]],
  ["two of four on one host", ["hv1", "hv1", "hv2", "hv3"], ["lost", "kept", "kept"]],
  ["two of five on one host", ["hv1", "hv1", "hv2", "hv2", "hv3"], ["kept", "kept", "kept"]],
])("the quorum with %s", (_, hosts, expected) => {
  const rows = withMembers(...hosts.map((host) => member("controller+worker", host)));
  expect(rows.map(({ quorum }) => quorum)).toEqual(expected);
});

test("a stopped controller has a vote, and cannot use it", () => {
  const stopped = member("controller", "hv1", { isRunning: false });
  const rows = withMembers(stopped, ...controllers.slice(1));
  expect(rows.map(({ quorum }) => quorum)).toEqual(["kept", "lost", "lost"]);
});

test("an endpoint that is the address of a controller is lost with it", () => {
  const owner = member("controller", "hv1", { address: "192.0.2.20" });
  const rows = withMembers(owner, ...controllers.slice(1));
  expect(rows.map(({ endpoint }) => endpoint)).toEqual(["lost", "kept", "kept"]);
});

test("a backup needs a second hypervisor, and a scheduled one a second controller", () => {
  const members = [member("controller", "hv1")];
  const backups = (changes: Partial<Layout>) => losses(changes).map(({ backup }) => backup);
  expect(backups({ members })).toEqual(["copies", "kept", "kept"]);
  expect(backups({ members, hypervisors: ["hv1"] })).toEqual(["lost"]);
  expect(backups({ members, hypervisors: ["hv1"], hasBackups: false })).toEqual(["none"]);
});

test("a zone of Ceph remains while one of its hypervisors does", () => {
  const zones = ["a", "a", "b"].map((cephZone, at) =>
    member("worker", `hv${at + 1}`, { cephZone }),
  );
  expect(withMembers(...zones).map(({ cephZones }) => cephZones?.remaining)).toEqual([2, 2, 1]);
});

describe("a change", () => {
  const worse = (before: ReturnType<typeof losses>, after: ReturnType<typeof losses>) =>
    worsenedHostLosses(before, after, (name) => name).map((row) => row.worse);
  const weak = withMembers(member("controller", "hv1"), member("worker", "hv2"));

  test("that keeps or improves each row has no table, also if rows are bad", () => {
    expect(worse(weak, weak)).toEqual([]);
    expect(worse(weak, losses())).toEqual([]);
    expect(worse([], losses())).toEqual([]);
  });

  test("of memory is worse only if less than half remains", () => {
    const large = (memoryMiB: number) =>
      withMembers(...controllers, ...workers, member("worker", "hv1", { memoryMiB }));
    expect(worse(losses(), large(1024))).toEqual([]);
    expect(worse(losses(), large(1025))).toEqual([["workerMemoryMiB"], [], []]);
  });

  test("that removes a controller, a zone and the backups marks each of them", () => {
    const members = [...controllers.slice(0, 2), ...workers.slice(0, 2)];
    const after = losses({ members, hasBackups: false });
    const { head, items } = hostLossTable(worsenedHostLosses(losses(), after, (name) => name));
    expect(head).toContain("| Without | etcd quorum | API endpoint | Last backup | Ceph zones |");
    expect(items).toEqual([
      "| `hv1` | **lost** | kept | **none made** | **1 of 2 left** | 50% left |\n",
      "| `hv2` | **lost** | kept | **none made** | **1 of 2 left** | 50% left |\n",
      "| `hv3` | kept | kept | **none made** | 2 of 2 left | 100% left |\n",
    ]);
  });
});

describe("the recorded state of the lab", () => {
  const file = join(checkout, "tests", "fixtures", "releases", "b19cacdc", "state.json");
  const text = readFileSync(file, "utf8");
  const declared = (state: string) => parseStackExport(state)?.declared ?? [];

  test("has its table in status, which does not count as a finding", () => {
    const losses = assessHostLosses(buildClusterLayout(declared(text)));
    const cells = (line: string): string => line.replaceAll(/ {2,}/g, "|");
    const linesIn = (columns: number) => statusOf({ losses }, columns).text.split("\n");
    expect(linesIn(60)[2]).toMatch(/^hv2: QUORUM kept; API kept; GITEA lost;/);
    expect(linesIn(80).slice(1, 4).map(cells)).toEqual([
      "IF DOWN|QUORUM|API|GITEA|BACKUP|CEPH ZONES|WORKER MEMORY",
      "hv1|lost|lost|kept|kept, unless scheduled|1 of 1 left|100% left",
      "hv2|kept|kept|lost|kept|0 of 1 left|0% left",
    ]);
    expect(statusOf({ losses }).isFine).toBe(true);
  });

  test("has no zone of Ceph if the worker has no zone label", () => {
    const racks = text.replaceAll("topology.kubernetes.io/zone", "topology.rook.io/rack");
    expect(
      assessHostLosses(buildClusterLayout(declared(racks))).map((row) => row.cephZones),
    ).toEqual([null, null]);
  });

  test("is not worse after the rename of a hypervisor", () => {
    const stateOf = ({ inputs }: DeclaredResource): ResourceState => ({
      ...{ id: "", options: {}, outputs: {}, initErrors: [] },
      inputs: new SecretHidingReader(undefined).map(z.looseObject({}).parse(inputs)),
    });
    const created = declared(text.replaceAll('"hv1"', '"hv9"')).map((one) => {
      return { op: "create", urn: one.urn, formerUrn: one.urn, keys: [], after: stateOf(one) };
    });
    const updated = declared(text).flatMap((one, index) =>
      created[index] ? [{ ...created[index], op: "update", before: stateOf(one) }] : [],
    );
    expect(hostLossesOfPlan(updated)).toEqual([]);
    expect(hostLossesOfPlan(created).at(-1)).toMatchObject({
      hypervisor: "hv9",
      quorum: "lost",
    });
  });
});
