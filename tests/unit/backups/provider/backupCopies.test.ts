/** A backup on request also copies earlier ones, which the controllers have made by a schedule. */
import { backUpCluster, copyScheduledBackups } from "../../../../src/backups/provider/backups";
import { clusterConfigSchema } from "../../../../src/contract/resources/config";
import type { BackupHost, BackupHosts } from "../../../../src/backups/observation/clusterBackups";
import { contextOf } from "../../provider/context";
import { EMPTY, GuestStandIn } from "../../provider/clusterStandIns";

const nameOf = (day: number): string => `202612${day}T000000Z.tar.gz.age`;
const dayOf = (name: string): number => Number(name.slice(6, 8));
const TODAY = 31;

interface Disk {
  kept: number[];
  /** In the /etc share of the controller there. */
  shared: number[];
  isSilent?: boolean;
}

function hostOf(disk: Disk, keep: number): BackupHost {
  const put = (...days: number[]): void => {
    disk.kept = [...disk.kept, ...days].sort().slice(-keep);
  };
  const answer = <T>(value: T): Promise<T> =>
    disk.isSilent === true ? Promise.reject(new Error("no answer")) : Promise.resolve(value);
  const lines = (days: number[], where: string): string[] =>
    days.map((day) => `backup\t${nameOf(day)}\t9\t${where}`);
  return {
    read: () => answer({ machineId: "" }),
    operate: async () => {
      await answer(undefined);
      put(...disk.shared.splice(0));
    },
    ask: (_call, script) =>
      answer(
        script === "backup-digest"
          ? ["sha256\tabc"]
          : [...lines(disk.kept, "kept"), ...lines(disk.shared, "shared")],
      ),
    transfer: async (_call, script, { name = "" }, { input, output }) => {
      for (const stream of [input, output]) stream?.on("error", () => undefined);
      await answer(undefined);
      if (script === "backup-write") put(dayOf(name));
      return [];
    },
  };
}

interface Result {
  hosts: string[];
  uncopied: [string, string][];
  /** What each hypervisor has afterwards. */
  kept: Record<string, number[]>;
}

/** kc1 is on hv1, and so on. hv4 has no controller. kc1 makes the backup of today. */
function poolOf(disks: Record<string, Disk>, keep: number, numbers = ["1", "2", "3"]): BackupHosts {
  const controllers = numbers.map(
    (n) => [`kc${n}`, { host: `hv${n}`, address: `192.0.2.2${n}`, role: "controller" }] as const,
  );
  const config = clusterConfigSchema.parse({
    name: "production",
    drain: {},
    members: Object.fromEntries(controllers),
    backup: { recipients: ["age1a"], keep },
  });
  const guest = new GuestStandIn("kc1", EMPTY);
  guest.after = () => disks["hv1"]?.shared.push(TODAY);
  return {
    cluster: () => ({ config, survivor: () => Promise.resolve(guest) }),
    get: (name) => hostOf(disks[name] ?? { kept: [], shared: [] }, keep),
    names: () => ["hv1", "hv2", "hv3", "hv4"],
    closed: () => undefined,
  };
}

async function backUpOn(disks: Record<string, Disk>, keep: number): Promise<Result> {
  const { hosts, uncopied } = await backUpCluster(poolOf(disks, keep), contextOf("urn"));
  const days = Object.entries(disks).map(([name, { kept }]) => [name, kept] as const);
  return { hosts, uncopied: [...uncopied], kept: Object.fromEntries(days) };
}
const disk = (kept: number[], shared: number[] = []): Disk => ({ kept, shared });

test("scheduled ones get a copy too, also those that are still in a share", async () => {
  const disks = { hv1: disk([10]), hv2: disk([11]), hv3: disk([], [12]), hv4: disk([]) };
  expect(await backUpOn(disks, 7)).toEqual({
    hosts: ["hv1", "hv2"],
    uncopied: [],
    kept: { hv1: [10, 11, 12, TODAY], hv2: [10, 11, TODAY], hv3: [12], hv4: [] },
  });
});

test("a copy pushes out only what another hypervisor has too", async () => {
  const disks = { hv1: disk([10, 12]), hv2: disk([10, 11]), hv3: disk([13, 14, 15]) };
  expect(await backUpOn(disks, 3)).toMatchObject({
    kept: { hv1: [12, 15, TODAY], hv2: [10, 11, TODAY], hv3: [13, 14, 15] },
  });
});

test("a hypervisor that does not answer is named, and the others get copies", async () => {
  const disks = { hv1: disk([10]), hv2: { ...disk([11]), isSilent: true }, hv3: disk([12]) };
  expect(await backUpOn(disks, 7)).toEqual({
    hosts: ["hv1", "hv3"],
    uncopied: [["hv2", "no answer"]],
    kept: { hv1: [10, 12, TODAY], hv2: [11], hv3: [10, 12, TODAY] },
  });
});

test("without a new backup, those of the only controller get a copy on another host", async () => {
  const disks = { hv1: disk([10], [11, 12]), hv2: disk([10]) };
  const failed = await copyScheduledBackups(poolOf(disks, 7, ["1"]), contextOf("urn"), "hv1");
  expect([failed.size, disks.hv2.kept]).toEqual([0, [10, 11, 12]]);
});
