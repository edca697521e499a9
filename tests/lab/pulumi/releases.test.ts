/**
 * A site that a release has brought up, under today's program, provider and CLI. The recording has
 * the data of the control plane only in its backup, so the restore comes first.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { z } from "zod";
import { EXIT } from "../../../src/commands/terminal/errors";
import { ensureChartRepository } from "../../../dev/lab/standIns/gitops";
import { checkout } from "../../../dev/lab/paths";
import { Project } from "../../../dev/lab/release/project";
import { BACKUP, KEY } from "../../../dev/lab/release/stored";
import { releasesWith } from "../../releases";
import { awaitNodes, kubectl } from "../cluster";
import { awaitBuilt, bootId, on, until } from "../lab";
import { VMS, clearHosts, replay } from "./replay";
import { byName } from "../../selection";

awaitBuilt("k0s");
awaitBuilt("flux");
awaitBuilt("gitea");
beforeAll(ensureChartRepository);

const GITEA = "/api/v1/namespaces/gitea/services/gitea-http:3000/proxy";

/** Their sites have a pool of three replicas on one OSD. Their `status` did not notice that. */
const WITH_BROKEN_POOL = ["b19cacdc", "d502d51c"];

/** The first version of site.json in which each cluster has a schedule. */
const WITH_DAILY_BACKUPS = 6;

const bootIds = (): Promise<string[]> => Promise.all(Object.values(VMS).flat().map(bootId));

const fields = z.record(z.string(), z.unknown());

/**
 * The free memory and the disk of a host are those of the machine that runs the lab. The hosts of
 * a replay have other backups, and no volume waits for its retention any more.
 */
function asInReplay(key: string, value: unknown): unknown {
  if (["backup", "backups", "unbound"].includes(key)) return undefined;
  if (["freeKiB", "usedKiB", "unwrittenKiB"].includes(key)) return expect.any(Number);
  if (key === "mountPoint") return expect.any(String);
  if (key !== "room" || value === null) return value;
  return { diskMiB: expect.any(Number), memoryMiB: expect.any(Number) };
}

/** `test:lab` replays only the last release. tests/unit/releases opens the state of each one. */
const RELEASES = byName(releasesWith("state.json"), ([release]) => release, ["1393a757"]);

describe.each(RELEASES)("the site of %s", (release, recording) => {
  let project: Project;
  let identity: string;
  let boots: string[];

  beforeAll(async () => {
    project = await Project.make(mkdtempSync(join(tmpdir(), "pulumi-microvm-release-")), checkout);
    identity = await replay(recording, project);
    boots = await bootIds();
  });
  // For the next release.
  afterAll(async () => {
    await clearHosts();
    await project
      .pulumi("stack", "rm", "--yes", "--force")
      .finally(() => rmSync(project.directory, { recursive: true }));
  });

  test("is restored from its backup", async () => {
    const backup = recording.at(BACKUP);
    await project.program("restore", backup, "--identity", recording.at(KEY), "--yes");
    if (identity !== "") {
      await on("kc1", `echo ${identity} | base64 -d >/var/lib/k0s/pki/pulumi-microvm.crt`);
    }
    await awaitNodes("kc1", ["kw1"], 180);
    await until("Gitea", 180, () => kubectl("kc1", `get --raw ${GITEA}/api/healthz`));
    expect(await kubectl("kc1", "get helmreleases -A -o name")).toContain("/cilium");
  });

  test("takes today's defaults in one up, without a restart of k0s", async () => {
    const k0s = (): Promise<string> => on("kc1", "systemctl show --property=MainPID k0s");
    const before = await k0s();
    await project.pulumi("up", "--yes", "--skip-preview");
    expect(await on("kc1", "systemctl is-active k0s-retain")).toContain("active");
    expect(await on("kc1", "systemctl cat k0s-backup")).toContain("k0s-backup-timer");
    // A replay has no backups on its hosts. Only an up that brings the schedule makes one.
    const { version } = recording.readJson("site.json", z.object({ version: z.number() }));
    if (version >= WITH_DAILY_BACKUPS) await project.program("backup");
    expect(await project.program("backup", "list")).toContain(".tar.gz.age");
    expect(await k0s()).toBe(before);
  });

  test("then has an empty preview", async () => {
    const preview: unknown = JSON.parse(await project.program("preview", "--json"));
    const counts = { create: 0, update: 0, delete: 0, other: 0 };
    expect(preview).toMatchObject({ isWhole: true, changes: [], drift: [], problems: [], counts });
    const onlyWithChanges = ["cluster", "losses", "flux", "newAddOns"];
    const recorded = Object.keys(recording.readJson("preview.json", fields));
    expect([...Object.keys(fields.parse(preview)), ...onlyWithChanges]).toEqual(
      expect.arrayContaining(recorded),
    );
  });

  test("has the same status", async () => {
    const isFine = !WITH_BROKEN_POOL.includes(release);
    const warnings = isFine ? [] : [expect.stringContaining("ceph-blockpool is not Ready")];
    const recorded = fields.parse(JSON.parse(recording.read("status.json"), asInReplay));
    const expected = { ...recorded, isFine, warnings };
    // It has more warnings while Flux has not recovered from the restore.
    await until("status", 180, async () => {
      const command = project.command("status", "--json");
      const text = await project.run(command, isFine ? EXIT.done : EXIT.findings);
      expect(JSON.parse(text)).toMatchObject(expected);
      return true;
    });
  });

  test("an up changes nothing, and no VM has restarted", async () => {
    await project.pulumi("up", "--yes", "--skip-preview", "--expect-no-changes");
    expect(await bootIds()).toEqual(boots);
  });
});
