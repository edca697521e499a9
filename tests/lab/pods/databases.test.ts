/**
 * SQLite and PostgreSQL are backed up under constant writes, without a recipe, and each backup is
 * intact. A live read of the same files fails the same checks. SQLite is on ext4, and PostgreSQL on
 * XFS. The tests build on each other.
 */
import { parseAllDocuments } from "yaml";
import { providePostgres } from "../../../dev/lab/pods/postgres";
import { stepsUpTo } from "../../sample";
import { soakDescribe } from "../../selection";
import { ok, on, program, resultOf, up } from "../lab";
import { POSTGRESQL, SQLITE, checkLastBackup, checkRunning, countTransfers } from "./ledgers";
import type { Ledger } from "./ledgers";
import { PodSite, manifests } from "./podSite";

const ROUNDS = 20;
const LEDGERS = [SQLITE, POSTGRESQL];
const INSTALL_TIMEOUT_MS = 1_200_000;

const title = ({ namespace, name }: Ledger) => `${namespace}/${name}`;
const copyOf = (ledger: Ledger): Ledger => ({ ...ledger, name: `${ledger.name}-copy` });

/** A second PVC, and an idle pod of the same image that has it. */
function manifestsOfCopy(ledger: Ledger): string {
  const { name } = copyOf(ledger);
  const [, claim, , app] = parseAllDocuments(manifests(ledger.name));
  const pod = ["spec", "template", "spec"];
  for (const one of [claim, app]) one.setIn(["metadata", "name"], name);
  claim.setIn(["metadata", "annotations"], { "k8up.io/backup": "false" });
  app.setIn(["spec", "selector", "matchLabels", "app"], name);
  app.setIn(["spec", "template", "metadata", "labels", "app"], name);
  app.setIn([...pod, "volumes", 0, "persistentVolumeClaim", "claimName"], name);
  app.setIn([...pod, "containers", 0, "command"], ["sleep", "infinity"]);
  return `${claim.toString()}${app.toString()}`;
}

soakDescribe("databases under constant writes", () => {
  const site = new PodSite();
  site.use();
  beforeAll(providePostgres, INSTALL_TIMEOUT_MS);
  let password: string;
  /** The first verdict on a live read that is not `intact`. */
  const tornReads = new Map<Ledger, string>();

  test("both run, and get backups", async () => {
    // The longer restic reads, and the more is written meanwhile, the surer a live read is torn.
    site.addApp(
      "ledger",
      manifests("ledger").replace('"2000"', '"20000"').replace("0.02", "0.005"),
    );
    site.addApp("pgbench", manifests("pgbench"));
    for (const one of LEDGERS) site.addApp(copyOf(one).name, manifestsOfCopy(one));
    await site.set({
      "vms.kw1.volumes.var": { size: "1GiB", mountPoint: "/var", fsType: "xfs" },
      "vms.kw2.volumes": { var: { size: "512MiB", mountPoint: "/var" } },
    });
    await up();
    expect(await on("kw1", "findmnt -no FSTYPE /var")).toBe("xfs");
    expect(await on("kw2", "findmnt -no FSTYPE /var")).toBe("ext4");
    for (const one of LEDGERS) await countTransfers(one);
    const setUpBackups = await site.prepareBackups();
    await ok(setUpBackups());
    password = (await resultOf("pvc", "password")).trim();
  });

  test.each(stepsUpTo(ROUNDS))("backup %i has both intact", async () => {
    const stdout = await resultOf("pvc", "backup", ...LEDGERS.map(title));
    const checks = LEDGERS.map(async (one) => {
      expect(stdout).toContain(`${title(one)} is backed up. Its pods paused`);
      const verdict = await checkLastBackup(one, password, "moment");
      if (tornReads.has(one)) return verdict;
      const ofLive = await checkLastBackup(one, password, "live");
      if (ofLive !== "intact") tornReads.set(one, ofLive);
      return verdict;
    });
    expect(await Promise.all(checks)).toEqual(["intact", "intact"]);
  });

  test.each(LEDGERS)("a live read of $name has failed the same check", (one) => {
    expect(tornReads.get(one)).toMatch(/^corrupt: /);
  });

  test.each(LEDGERS)("pvc restore puts $name intact beside the live app", async (one) => {
    const transfers = await countTransfers(one);
    await ok(program("pvc", "restore", title(copyOf(one)), "--from", title(one), "--yes"));
    expect(await checkRunning(copyOf(one))).toBe("intact");
    await countTransfers(one, transfers);
  });
});
