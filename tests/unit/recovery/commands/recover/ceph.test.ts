/** Whether Ceph has survived the loss of kw1. */
import { recoveryRecord } from "../../../../../src/recovery/contract/recovery";
import { openWorkerDisks } from "../../../../../src/observation/workerDisks";
import {
  hasLostCeph,
  isCephStillLost,
} from "../../../../../src/recovery/commands/recover/cluster/ceph";
import { MEMBERS } from "../../../clients/apps/objects";

jest.mock("../../../../../src/observation/workerDisks");

const ROOK = "/var/lib/rook/rook-ceph";
const gitOps = { seeds: [{ name: "rookCeph", releases: [{ namespace: "rook-ceph" }] }] };

test.each<[string, string[], Record<string, string[]>, boolean]>([
  ["its only monitor", ["kw1", "kw3"], { kw2: [], kw3: [ROOK] }, true],
  ["its only OSD", ["kw1"], { kw2: ["/var/lib/rook/mon-a"] }, true],
  ["one OSD", ["kw1", "kw3"], { kw2: ["/var/lib/rook/mon-d"], kw3: [ROOK] }, false],
  ["a worker that is not read", ["kw1", "kw3"], { kw3: [ROOK] }, false],
  ["Rook's data in another place", ["kw1", "kw3"], { kw2: [], kw3: [] }, false],
])("with %s", async (_, withOsds, disks, isLost) => {
  const findPaths = (vm: string, _member: unknown, paths: string[]) =>
    Promise.resolve(new Map(disks[vm] && paths.map((path) => [path, disks[vm].includes(path)])));
  jest.mocked(openWorkerDisks).mockReturnValue({ members: MEMBERS, findPaths });
  const vms = withOsds.map((name) => ({ name, volumes: [{ fsType: "none" }] }));
  expect(await hasLostCeph({}, { gitOps, vms }, ["kw1"])).toBe(isLost);
});

describe("a repeated recovery, whose VMs are back", () => {
  const stored = (more: object) =>
    recoveryRecord.parse({
      version: 1,
      since: "2027-01-02T00:00:00Z",
      isClusterReplaced: true,
      lostVms: ["kw1"],
      claims: [],
      ...more,
    });
  const madeOn = (day: number, driver = "rook-ceph.rbd.csi.ceph.com") => ({
    metadata: { creationTimestamp: `2027-01-0${day}T00:00:00Z` },
    spec: { csi: { driver } },
  });

  test("knows that Ceph is lost, until Ceph has made a volume", () => {
    const record = stored({ isCephLost: true });
    expect(isCephStillLost(record, [madeOn(1), madeOn(3, "nfs.csi.k8s.io")])).toBe(true);
    expect(isCephStillLost(record, [madeOn(1), madeOn(3)])).toBe(false);
  });

  test("opens the record of an earlier release", () => {
    expect(isCephStillLost(stored({}), [madeOn(1)])).toBe(false);
  });
});
