/** A restore that is cut or fails leaves the data of the claim, and can be repeated. */
import { randomBytes } from "node:crypto";
import { readFileSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import type { KubeRequestSender } from "../../../clients/kube/objectClient";
import { podsApiPath } from "../../../clients/kube/podPaths";
import { claimsApiPath, listPersistentVolumes } from "../../../clients/kube/volumes";
import type { BackupAgents } from "../../../observation/backupAgent";
import { soon } from "../storage";
import { cluster } from "./harness";
import { BackupNamespace } from "./namespace";

const SAVED = { file: "saved" };
const PRESENT = { file: "written since" };

async function afterLoss(name: string, files: Record<string, string> = SAVED) {
  const space = await BackupNamespace.create(name);
  await space.addClaim("data", files);
  await space.backUp();
  await space.replaceClaim("data", PRESENT);
  return space;
}

const countObjects = async (path: string) => (await cluster.objects.list(path)).length;

/** Changes one bit of the pack that has this file of the claim `data`. */
async function flipBit(space: BackupNamespace, name: string) {
  const place = await space.sh(`
    snapshot=$(restic snapshots --json --path /data/data | jq -r '.[-1].id')
    blob=$(restic cat tree "$snapshot:/data/data" |
      jq -r '.nodes[] | select(.name == "${name}").content[0]')
    for index in $(restic list index); do restic cat index "$index"; done |
      jq -c --arg id "$blob" '.packs[] |
        [.id, (.blobs[] | select(.id == $id).offset)] | select(.[1])'`);
  const [pack, offset] = z.tuple([z.string(), z.number()]).parse(JSON.parse(place));
  const path = join(space.access.repository, "data", pack.slice(0, 2), pack);
  const bytes = readFileSync(path);
  bytes.writeUInt8(bytes.readUInt8(offset + 20) ^ 1, offset + 20);
  writeFileSync(path, bytes);
}

export function testRestores() {
  test.concurrent("a restore ends with the backup, if it is cut after each change", async () => {
    const space = await afterLoss("cut-restore");
    const volume = await space.volumeOf("data");
    const made = new Set<string>();
    const cutting: KubeRequestSender = {
      async request(call, request) {
        const answer = await cluster.api.request(call, request);
        const change = JSON.stringify(request);
        if (request.method === "GET" || made.has(change)) return answer;
        made.add(change);
        throw new Error("cut");
      },
    };
    const restore = () =>
      cluster.run(["pvc", "restore", "--yes", "cut-restore/data"], space.agents, cutting);
    for (let last = await restore(); last.code !== 0; last = await restore()) {
      expect(last.text).toMatch(/cut\n$/);
    }
    expect(made.size).toBeGreaterThan(10);
    expect(await space.read("data")).toEqual(SAVED);
    await cluster.storage.awaitRelease(volume);
    expect(cluster.storage.fileIn(volume)).toBe(PRESENT.file);
    expect(await countObjects(claimsApiPath(space.name))).toBe(1);
  });

  test.concurrent("a lost index, or an unlisted pod, leaves the claim as it is", async () => {
    const space = await afterLoss("failed-restore");
    await space.addClaim("other", { file: "other" });
    await space.run("pvc backup failed-restore/other");
    await space.sh('rm "$RESTIC_REPOSITORY"/index/*');
    const text = await space.restore("data", 1);
    const [, repair = "missing"] = /restic -r \S+ (.*)/.exec(text) ?? [];
    await space.sh(`restic ${repair}`);
    await cluster.storage.sh(/kubectl .*/.exec(text)?.[0] ?? "false");

    const withLatePod: BackupAgents = {
      ...space.agents,
      async run(request, ...rest) {
        if (request.task === "restore") await space.addApp("late", ["data"]);
        return space.agents.run(request, ...rest);
      },
    };
    const late = await cluster.run(["pvc", "restore", "-y", "failed-restore/data"], withLatePod);
    expect(late.text).toMatch(/the pod late .* was not listed/);
    expect(await space.read("data")).toEqual(PRESENT);

    const refusal = await space.restore("data --from failed-restore/other", 1);
    expect(refusal).toContain("has an unfinished restore of another backup");
    expect(await space.follow(refusal, "pvc restore", " --yes")).toContain("The pod late ends");
    expect(await space.read("data")).toEqual(SAVED);
  });

  test.concurrent("a damaged backup holds back its app, and --partial takes the rest", async () => {
    const space = await BackupNamespace.create("bit-rot");
    await space.addClaim("data", { ...SAVED, rotten: "rotten" });
    for (const name of ["log", "other"]) await space.addClaim(name, { file: name });
    await space.backUp();
    await flipBit(space, "rotten");
    await Promise.all(["data", "log", "other"].map((name) => space.replaceClaim(name, PRESENT)));
    await space.addApp("app", ["data", "log"]);

    const text = await space.restore("data bit-rot/log bit-rot/other", 1);
    expect(text).toContain("1 path of bit-rot/data:\n  rotten\n");
    expect(text).toContain("log is unchanged, because its app also needs bit-rot/data");
    expect(await space.read("data")).toEqual(PRESENT);
    expect(await space.read("log")).toEqual(PRESENT);
    expect(await space.read("other")).toEqual({ file: "other" });

    expect(await space.follow(text, "pvc restore", " --yes")).toContain("lacks 1 path");
    expect(await space.read("data")).toEqual(SAVED);
    expect(await space.read("log")).toEqual({ file: "log" });
  });

  test.concurrent(
    "a restore passes the lock of a killed pruning, and keeps the owners",
    async () => {
      const space = await BackupNamespace.create("stale-lock");
      const directory = await space.addClaim("data", SAVED);
      await space.sh(`chown -R 70:71 '${directory}' && chmod 750 '${directory}'`);
      await space.backUp();
      // The pruning has its lock when it waits for this index, which is a pipe.
      await space.sh(`cd "$RESTIC_REPOSITORY"
      index=index/${"0".repeat(64)}
      mkfifo $index
      restic prune --no-cache & exec 3>$index
      kill -KILL $! && rm $index`);
      expect(readdirSync(join(space.access.repository, "locks"))).toHaveLength(1);

      await space.replaceClaim("data");
      await space.restore("data");
      expect(await space.read("data")).toEqual(SAVED);
      const restored = statSync(await space.directoryOf("data"));
      expect(restored).toMatchObject({ uid: 70, gid: 71, mode: 0o40750 });
      await space.backUp();
    },
  );

  test.concurrent("a backup that does not fit is refused, and leaves nothing behind", async () => {
    const space = await afterLoss("no-room", {
      large: randomBytes((cluster.spareBytes + 2 ** 20) / 2).toString("hex"),
    });
    // An `up` during a restore gives its volume the policy Retain.
    const retaining: BackupAgents = {
      ...space.agents,
      async run(request, ...rest) {
        if (request.task !== "restore") return space.agents.run(request, ...rest);
        const volume = await cluster.storage.volumeOf(request.into);
        const spec = { persistentVolumeReclaimPolicy: "Retain" };
        await cluster.objects.patch(`/api/v1/persistentvolumes/${volume}`, { spec });
        return space.agents.run(request, ...rest).finally(() => {
          expect(readdirSync(cluster.storage.directoryOf(volume))).toEqual([]);
        });
      },
    };
    const { text } = await cluster.run(["pvc", "restore", "-y", "no-room/data"], retaining);
    expect(text).toMatch(/has 21MiB, but w1 can spare only 20MiB[^]*is unchanged/);
    expect(await space.read("data")).toEqual(PRESENT);
    expect(await space.follow(text, "pvc files")).toContain("22,020,096  large");
    await soon("only the present volume", async () => {
      const volumes = await listPersistentVolumes(cluster.objects);
      return volumes.filter(({ spec }) => spec.claimRef.namespace === space.name).length === 1;
    });
    expect(await countObjects(claimsApiPath(space.name))).toBe(1);
    expect(await countObjects(podsApiPath(space.name))).toBe(0);
  });
}
