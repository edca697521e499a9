/** The recipes of docs/backups.md#databases, with Debian's programs and a client that writes. */
import { chmodSync, existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { z } from "zod";
import { podApiPath, podsApiPath } from "../../../clients/kube/podPaths";
import { ensureDebianPackages } from "../../../lab/install/prerequisites";
import { run } from "../../../support/command";
import { blocks, section } from "../../documents";
import { soon } from "../storage";
import { SOAK, byName } from "../../selection";
import { backups } from "./harness";
import { BackupNamespace } from "./namespace";

interface Recipe {
  title: string;
  /** Of the claim and the StatefulSet. */
  name: string;
  dump: string;
  /** A dump fails if it cannot read this path, but the client goes on. */
  neededByDump: string;
  /** Shell: waits for the database, checks it, and defines `sql`, which runs its input. */
  connect: string;
  /** Throws if the dump is incomplete. */
  countRows: (dump: string) => Promise<number> | number;
}

const RECIPES: Recipe[] = [
  {
    title: "SQLite",
    name: "notes",
    dump: "dump.sqlite",
    neededByDump: "app.db",
    connect: `
      sql() { sqlite3 -bail -cmd '.timeout 60000' /data/app.db "$@"; }
      [ -e /data/app.db ] || sql 'PRAGMA journal_mode = WAL'
      sql 'PRAGMA journal_mode' | grep -x wal
      sql 'PRAGMA integrity_check' | grep -x ok`,
    countRows: async (dump) => {
      const text = await run(["sqlite3", "-readonly", dump, ".dump"]);
      expect(text).toMatch(/COMMIT;\s*$/);
      return text.match(/'a note'/g)?.length ?? 0;
    },
  },
  {
    title: "PostgreSQL",
    name: "postgres",
    dump: "dump.sql",
    neededByDump: "pgdata/base/1",
    connect: `
      sql() { psql -qAt -v ON_ERROR_STOP=1 -U clerk shop; }
      until pg_isready; do sleep 0.5; done
      sql </dev/null || psql -c 'CREATE USER clerk' -c 'CREATE DATABASE shop OWNER clerk'`,
    countRows: (dump) => {
      const text = readFileSync(dump, "utf8");
      expect(text).toContain("database cluster dump complete");
      return text.match(/\ta note$/gm)?.length ?? 0;
    },
  },
];

/** Reports what it finds, and then commits up to 20 times a second, each time to two tables. */
const CLIENT = `
  {
    echo "CREATE TABLE IF NOT EXISTS notes (id int PRIMARY KEY, body text);
      CREATE TABLE IF NOT EXISTS counter AS SELECT 0 AS n;
      SELECT 'found ' || (SELECT count(*) FROM notes) || ' of ' || n || '.' FROM counter;"
    while echo "BEGIN; UPDATE counter SET n = n + 1;
      INSERT INTO notes SELECT n, 'a note' FROM counter; COMMIT;
      SELECT 'wrote ' || n || '.' FROM counter;"; do sleep 0.05; done
  } | sql`;

const POSTGRESQL = "/usr/lib/postgresql";
const containers = z.array(
  z.looseObject({ name: z.string(), env: z.array(z.unknown()).default([]) }),
);
const podTemplate = z.looseObject({ initContainers: containers, containers });
const statefulSetSchema = z.object({
  spec: z.object({ template: z.object({ spec: podTemplate }) }),
});
const podStatus = z.object({
  containerStatuses: z.array(z.object({ name: z.string(), restartCount: z.number() })),
});

/** The manifests with the client, frequent dumps, no TCP port, and Debian's user and PATH. */
async function readManifests({ title, connect }: Recipe): Promise<string> {
  const [page = ""] = blocks(section("docs/backups.md", `Recipe for ${title}`), "yaml");
  const documents = parseAllDocuments(
    page
      .replace("sleep 3600", "sleep 2")
      .replace(/listen_addresses=[^"']+/, "listen_addresses=")
      .replaceAll("999", (await run(["id", "-u", "postgres"])).trim()),
  );
  const [claim, statefulSet] = documents;
  claim?.setIn(["spec", "storageClassName"], "late");
  const pod = statefulSetSchema.parse(statefulSet?.toJS()).spec.template.spec;
  const client = { name: "app", env: [], command: ["sh", "-ec", connect + CLIENT] };
  const others = pod.containers.filter(({ name }) => name !== client.name);
  pod.containers = [...others, { ...pod.containers[0], ...client }];
  const value = `${POSTGRESQL}/${readdirSync(POSTGRESQL).at(-1)}/bin:/usr/bin`;
  for (const { env } of [...pod.initContainers, ...pod.containers])
    env.push({ name: "PATH", value });
  statefulSet?.setIn(["spec", "template", "spec"], pod);
  return documents.join("");
}

/** Waits for the client in a new pod, and checks that its tables agree. */
async function awaitClient(space: BackupNamespace, previousUid?: string) {
  const pod = await soon(`a new pod runs in ${space.name}`, async () => {
    const running = { labelSelector: "app", fieldSelector: "status.phase=Running" };
    const pods = await backups.objects.list(podsApiPath(space.name), running);
    return pods.find(({ metadata }) => metadata.uid !== previousUid);
  });
  const path = podApiPath(pod);
  const awaitLog = (pattern: RegExp) =>
    soon(pattern.source, () =>
      Promise.resolve(pattern.exec(backups.pods.log(path)) ?? false),
    ).catch((cause: unknown) => {
      throw new Error(`${path} has logged:\n${backups.pods.log(path)}`, { cause });
    });
  const [, rows, counter] = await awaitLog(/found (\d+) of (\d+)\./);
  expect(rows).toBe(counter);
  return { path, uid: pod.metadata.uid, rows: Number(rows), awaitLog };
}

async function countDumpRestarts(pod: string): Promise<number | undefined> {
  const { containerStatuses } = podStatus.parse((await backups.objects.get(pod))?.status);
  return containerStatuses.find(({ name }) => name === "dump")?.restartCount;
}

async function followRecipe(space: BackupNamespace, recipe: Recipe) {
  const { name, dump, neededByDump, countRows } = recipe;
  const inClaim = async (file: string) => join(await space.directoryOf(name), file);
  await space.add("v1", "Secret", "postgres", { stringData: { password: "tests" } });
  await backups.apply(await readManifests(recipe), space.name);
  const first = await awaitClient(space);
  expect(first.rows).toBe(0);
  await space.write(name, { upload: "picture" });
  const firstDump = await inClaim(dump);
  await soon("a dump with rows", async () => existsSync(firstDump) && countRows(firstDump));
  const restarts = await countDumpRestarts(first.path);
  await space.backUp();
  expect(await countDumpRestarts(first.path)).toBe(restarts);

  const saved = join(backups.directory, `saved-${name}`);
  await space.sh(`restic restore latest:/data/${name} --path /data/${name} --target '${saved}'`);
  expect(readdirSync(saved)).toEqual([dump, "upload"]);

  await space.lose(name);
  await space.restore(name);
  const restored = await awaitClient(space, first.uid);
  expect(restored.rows).toBeGreaterThan(0);
  expect(restored.rows).toBe(await countRows(join(saved, dump)));

  // A failed dump ends its container, and leaves the previous dump.
  chmodSync(await inClaim(neededByDump), 0);
  await soon("a failed dump", () => countDumpRestarts(restored.path));
  const dumped = await countRows(await inClaim(dump));
  expect(dumped).toBeGreaterThanOrEqual(restored.rows);

  // A restart keeps the rows that are newer than the dump.
  await restored.awaitLog(new RegExp(`wrote ${dumped + 1}\\.`));
  chmodSync(await inClaim(neededByDump), 0o700);
  await backups.storage.delete(restored.path);
  expect((await awaitClient(space, restored.uid)).rows).toBeGreaterThan(dumped);
}

export function testDatabases() {
  beforeAll(() => ensureDebianPackages(SOAK ? ["sqlite3", "postgresql"] : ["sqlite3"]));

  test.concurrent.each(byName(RECIPES, ({ name }) => name, ["notes"]))(
    "the recipe for $title restores a database in use",
    async (recipe) => {
      const space = await BackupNamespace.create(`dump-${recipe.name}`);
      try {
        await followRecipe(space, recipe);
      } finally {
        await backups.storage.delete(`/apis/apps/v1/namespaces/${space.name}/statefulsets`);
      }
    },
  );
}
