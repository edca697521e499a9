/** The steps of `recover` for PVCs: an app never starts before its data. */
import { getPvc } from "../../../src/clients/kube/volumes";
import { listOwedData } from "../../../src/pvcs/clients/owed/records";
import type { DataSource } from "../../../src/pvcs/contract/owedData";
import type { PlannedData } from "../../../src/recovery/contract/recovery";
import { withPvcWork } from "../../../src/pvcs/commands/work";
import type { PvcWorkWithHosts } from "../../../src/pvcs/commands/work";
import { settleNamespaces } from "../../../src/recovery/commands/recover/cluster/pvcs";
import { owePlannedData, selectStillDue } from "../../../src/recovery/provider/plannedData";
import { NODE, soon } from "../storage";
import { cluster } from "./harness";
import { BackupNamespace, snapshotIds } from "./namespace";

const withWork = <T>(space: BackupNamespace, use: (work: PvcWorkWithHosts) => Promise<T>) =>
  withPvcWork(cluster.makeContext(space.agents), use);

function plan(space: BackupNamespace, name: string, source: DataSource, seenVolume?: string) {
  return { claim: space.claim(name), source, seenVolume, wasOwed: false };
}

async function settle(space: BackupNamespace, planned: PlannedData[]) {
  const lines: string[] = [];
  const print = (line: string) => void lines.push(line);
  const result = await withWork(space, (work) => settleNamespaces(work, planned, print));
  return { ...result, lines };
}

export function testRecoveries() {
  test("a recovery fills a PVC that an app makes later", async () => {
    const space = await BackupNamespace.create("recovered");
    await space.addClaim("db", { file: "rows" });
    await space.backUp();
    const [snapshot = ""] = snapshotIds(await space.run("pvc list recovered/db"));
    await space.deleteClaimAndVolume("db");
    const planned = [
      plan(space, "db", { kind: "backup", snapshot, node: NODE }),
      plan(space, "pruned", { kind: "backup", snapshot }, "pvc-lost"),
    ];
    await withWork(space, (work) => owePlannedData(work, planned));
    const settling = settle(space, planned);
    await space.addUnboundClaim("db");
    await space.addRestartingApp(["db"]);
    expect(await settling).toEqual({
      waiting: [],
      failures: new Map(),
      lines: ["recovered/db has the data of its backup, and restic has verified it."],
    });
    await space.awaitAppOn(NODE);
    expect(await space.read("db")).toEqual({ file: "rows" });
    await space.run("pvc accept recovered/pruned --yes");
  });

  test("an undecided PVC stops its app until the owner chooses", async () => {
    const space = await BackupNamespace.create("undecided");
    await space.addClaim("db", { file: "present" });
    await space.addRestartingApp(["db"]);
    await space.awaitAppOn(NODE);
    const planned = [plan(space, "db", { kind: "undecided" }, await space.volumeOf("db"))];
    await withWork(space, (work) => owePlannedData(work, planned));
    expect(await settle(space, planned)).toMatchObject({ waiting: ["undecided/db"], lines: [] });
    expect(await getPvc(cluster.objects, space.claim("db"))).toBeUndefined();
    expect(await space.findings()).toMatch(/your choice[^]*recover/);
    expect(await space.run("pvc restore -y undecided", 1)).toContain("--snapshot");
    await space.run("pvc accept undecided/db");
    await soon("the app runs", async () => (await space.listPods()).some(({ node }) => node));
    expect(await space.read("db")).toEqual({ file: "present" });
    expect(await listOwedData(cluster.objects, space.name)).toEqual([]);
  });

  test("a stored plan does not replace a volume that it has not seen", async () => {
    const space = await BackupNamespace.create("unseen");
    for (const name of ["seen", "other"]) await space.addClaim(name);
    const planned = [
      plan(space, "seen", { kind: "empty" }, await space.volumeOf("seen")),
      plan(space, "other", { kind: "empty" }),
      plan(space, "missing", { kind: "empty" }),
    ];
    const due = await withWork(space, (work) => selectStillDue(work, planned));
    expect(due.map(({ claim }) => claim.name)).toEqual(["seen", "missing"]);
  });
}
