/** Backup, and the way back from it after all controllers were lost. */
import { existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { holds, matches, same, type Report } from "../report";
import {
  DATA_DIR,
  caOf,
  joined,
  kubectl,
  listOf,
  memberList,
  memberOf,
  memberWhen,
  output,
  ready,
  refusal,
  startController,
  token,
  type Cluster,
} from "./cluster";
import { expectLastingCertificates } from "./credentials";
import type { Machine } from "./machine";

/** `$1` is repacked as `$2`, with the configuration under the name that a restore requires. */
const REPACK = `
set -eu
rm -rf "$2.files"
mkdir "$2.files"
tar -C "$2.files" -xzf "$1"
mv "$2.files/abc-k0s.yaml" "$2.files/k0s.yaml"
cd "$2.files"
tar -czf "$2" *`;

/** The same archive for a machine with another address: `$1` as `$2`, `$3` becomes `$4`. */
const MOVE = `
set -eu
cd "$1.files"
sed -i "s/$3/$4/g" k0s.yaml
tar -czf "$2" *`;

/** The same archive without the entries of its directories: `$1` as `$2`. */
const ONLY_FILES = `cd "$1.files" && find * -type f | tar -czf "$2" -T -`;

/** Files that k0s has not made. `recover` plans with the first: scripts/guests/k0s-archive.sh. */
const ADDED_FILES = ["pki/pulumi-microvm-volumes.json", "images/added.tar"];

/** The suite's last checks: the two controllers are members of one cluster. */
export async function restoring(
  report: Report,
  { limits }: Cluster,
  [a, b]: [Machine, Machine],
): Promise<void> {
  const directory = join(a.directory, "backup");
  const repacked = join(a.directory, "repacked.tar.gz");
  mkdirSync(directory, { recursive: true });
  const ca = caOf(a);
  await kubectl(a, "create", "configmap", "kept", "--from-literal=a=b");
  for (const file of ADDED_FILES.map((name) => join(a.data, name))) {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, "");
  }

  const made = await archiveIn(report, a, directory);
  await report.step("without k0s.yaml in it, an archive does not restore", async () => {
    output(await a.run(["sh", "-c", REPACK, "sh", made, repacked]));
    matches(refusal(await a.k0s("restore", DATA_DIR, repacked)), /k0s seems to be running/);
    await kubectl(a, "create", "configmap", "later", "--from-literal=a=b");
    for (const machine of [a, b]) await machine.stop(limits.stop);
    const out = `--config-out=${join(a.directory, "out.yaml")}`;
    matches(refusal(await a.k0s("restore", DATA_DIR, repacked, out)), /not empty/);
    a.wipe();
    matches(
      refusal(await a.k0s("restore", DATA_DIR, made, out)),
      /k0s\.yaml: no such file or directory/,
    );
    a.wipe();
    output(await a.k0s("restore", DATA_DIR, repacked, out));
    holds(statSync(join(a.directory, "out.yaml")).size > 0, "the configuration");
  });
  await checkRestoredFiles(report, a, repacked);
  await report.step("the restored etcd has one member, and the objects of the backup", async () => {
    startController(a);
    await ready(a, limits.ready);
    same(await memberList(a), listOf(a));
    same(caOf(a), ca, "CA");
    const names = await kubectl(a, "get", "configmap", "kept", "later", "--ignore-not-found");
    holds(names.includes("kept") && !names.includes("later"), `only what was archived: ${names}`);
    // It says Joined only until the backup's lease of the leader ends, which can be before now.
    holds((await memberOf(a, b.name)) !== undefined, "the object of a member that is gone");
  });
  await report.check("another controller, emptied, joins it", async () => {
    const before = await memberOf(a, b.name);
    b.wipe();
    startController(b, `--token-file=${b.write("token", await token(a, "controller"))}`);
    await ready(b, limits.join);
    await memberWhen(a, b.name, "Joined True with another id", limits.join, (object) => {
      return joined(object) === "True" && object.status?.memberID !== before?.status?.memberID;
    });
    same(await memberList(a), listOf(a, b));
  });
  await report.check("another controller restores it, with its own address in it", async () => {
    const moved = join(b.directory, "moved.tar.gz");
    output(await a.run(["sh", "-c", MOVE, "sh", repacked, moved, a.address, b.address]));
    for (const machine of [a, b]) await machine.stop(limits.stop);
    b.wipe();
    const out = `--config-out=${join(b.directory, "out.yaml")}`;
    output(await b.k0s("restore", DATA_DIR, moved, out));
    startController(b);
    await ready(b, limits.ready);
    same(await memberList(b), listOf(b));
    same(caOf(b), ca, "CA");
    await expectLastingCertificates(b);
  });
}

/** `a` has restored the archive, and has not started yet. */
async function checkRestoredFiles(report: Report, a: Machine, archive: string): Promise<void> {
  await report.check("any file of pki and images is archived, and restored", () => {
    for (const name of ADDED_FILES) holds(existsSync(join(a.data, name)), name);
  });
  // Our restore writes the archive anew: backups/commands/cluster/archive.ts.
  await report.check(
    "without entries for its directories, an archive does not unpack",
    async () => {
      const flat = join(a.directory, "flat.tar.gz");
      output(await a.run(["sh", "-c", ONLY_FILES, "sh", archive, flat]));
      matches(
        refusal(await a.k0s("restore", DATA_DIR, flat, "--config-out=-")),
        /failed to unpack .*no such file or directory/,
      );
    },
  );
}

/** Returns the path of the archive. */
async function archiveIn(report: Report, a: Machine, directory: string): Promise<string> {
  const list = async (...command: string[]): Promise<string[]> =>
    output(await a.run(command))
      .trim()
      .split("\n");
  await report.step("backup: an archive that everybody can read, with the keys in it", async () => {
    output(await a.k0s("backup", DATA_DIR, `--save-path=${directory}`));
    const [name = "", ...more] = readdirSync(directory);
    same(more, [], "other files");
    matches(name, /^k0s_backup_\d{4}-\d\d-\d\dT\d\d_\d\d_\d\d_000Z\.tar\.gz$/);
    same(statSync(join(directory, name)).mode & 0o777, 0o644, "mode");
    const entries = await list("tar", "-tzf", join(directory, name));
    for (const entry of ["etcd-snapshot.db", "pki/ca.key", "pki/etcd/ca.key", "abc-k0s.yaml"]) {
      holds(entries.includes(entry), `${entry} in ${entries.join(" ")}`);
    }
    same(
      entries.filter((entry) => entry.startsWith("./")),
      [],
      "names that begin with ./",
    );
  });
  await report.check(
    "backup to standard output: the same, and nothing stays in TMPDIR",
    async () => {
      const temporary = join(a.directory, "tmp");
      mkdirSync(temporary);
      const command = `TMPDIR=$1 "$0" backup ${DATA_DIR} --save-path - | tar -tz`;
      const entries = await list("sh", "-c", command, a.binary, temporary);
      holds(entries.includes("pki/ca.key"), `pki/ca.key in ${entries.join(" ")}`);
      same(readdirSync(temporary), [], "files in TMPDIR");
      rmSync(temporary, { recursive: true });
    },
  );
  await report.check(
    "a snapshot is at the top of the archive, unless TMPDIR names the data directory",
    async () => {
      const command = `
        rm -rf /var/lib/k0s/own /run/own
        mkdir /var/lib/k0s/own
        ln -s /var/lib/k0s/own /run/own
        TMPDIR=$1 "$0" backup ${DATA_DIR} --save-path - | tar -tz | grep snapshot`;
      const inside = await list("sh", "-c", command, a.binary, "/var/lib/k0s/own");
      matches(inside.join(" "), /^own\/k0s-backup\d+\/etcd-snapshot\.db$/);
      same(await list("sh", "-c", command, a.binary, "/run/own"), ["etcd-snapshot.db"]);
    },
  );
  const [name = ""] = readdirSync(directory);
  return join(directory, name);
}
