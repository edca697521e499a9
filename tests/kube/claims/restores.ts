/** A restore that fails leaves the data of the claim, and can be repeated. */
import { randomBytes } from "node:crypto";
import { readFileSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import type { KubeRequestSender } from "../../../src/clients/kube/objectClient";
import { listPersistentVolumes } from "../../../src/clients/kube/volumes";
import type { BackupAgents } from "../../../src/backups/observation/agent";
import { soon } from "../storage";
import { cluster } from "./harness";
import { BackupNamespace, snapshotIds } from "./namespace";

const SAVED = { file: "saved" };
const PRESENT = { file: "written since" };

async function afterLoss(name: string, files: Record<string, string> = SAVED) {
  const space = await BackupNamespace.create(name);
  await space.addClaim("data", files);
  await space.backUp();
  await space.replaceClaim("data", PRESENT);
  return space;
}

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
  test.concurrent("a lost index, or an unlisted pod, leaves the claim as it is", async () => {
    const space = await afterLoss("failed-restore");
    await space.addClaim("other", { file: "other" });
    await space.run("pvc backup failed-restore/other");
    await space.sh('rm "$RESTIC_REPOSITORY"/index/*');
    const text = await space.restore("data", 1);
    expect(text).toContain("repair index");
    const [, repair] = /restic -r \S+ (.*)/.exec(text) ?? [];
    await space.sh(`restic ${repair}`);
    expect(text).toContain("failed-restore/data is unchanged");
    expect(await space.read("data")).toEqual(PRESENT);

    let isAdded = false;
    const withLatePod: KubeRequestSender = {
      async request(call, request) {
        if (request.method === "POST" && !isAdded) await space.addApp("late", ["data"]);
        isAdded ||= request.method === "POST";
        return cluster.api.request(call, request);
      },
    };
    const words = ["pvc", "restore", "-y", "failed-restore/data", "--from", "failed-restore/other"];
    const late = await cluster.run(words, space.agents, withLatePod);
    expect(late.text).toMatch(/the pod failed-restore\/late was not listed[^]*is unchanged/);
    expect(await space.read("data")).toEqual(PRESENT);
    expect(await space.run(words)).toContain("The pod late ends");
    expect(await space.read("data")).toEqual({ file: "other" });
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
    for (const name of ["data", "log", "other"]) expect(await space.read(name)).toEqual(PRESENT);

    const remedy = text.slice(text.indexOf("To restore all other files"));
    expect(await space.follow(remedy, "pvc restore", " --yes")).toContain("lacks 1 path");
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

  test.concurrent("a backup that does not fit is refused while the app runs", async () => {
    const space = await afterLoss("no-room", { large: "x".repeat(6 * 2 ** 20) });
    await space.write("data", { large: "y".repeat(7 * 2 ** 20) });
    await space.addApp("app", ["data"]);
    const text = await space.restore("data", 1);
    expect(text).toMatch(/needs 6MiB, but w1 can spare only 4MiB/);
    expect(await space.follow(text, "pvc files")).toContain("6,291,456  large");
    expect(await space.listPods()).toHaveLength(1);
  });

  test.concurrent("a lost PVC without room waits, and its new volume is erased", async () => {
    const space = await afterLoss("no-room-left", {
      large: randomBytes(cluster.spareBytes).toString("hex"),
    });
    await space.lose("data");
    const id = snapshotIds(await space.run("pvc list no-room-left/data")).join();
    // An `up` during a restore gives its volume the policy Retain.
    const retaining: BackupAgents = {
      ...space.agents,
      async run(request, ...rest) {
        if (request.task !== "restore") return space.agents.run(request, ...rest);
        const volume = await cluster.storage.volumeOf(request.into);
        const spec = { persistentVolumeReclaimPolicy: "Retain" };
        await cluster.objects.patch(`/api/v1/persistentvolumes/${volume}`, { spec });
        return space.agents.run(request, ...rest);
      },
    };
    const words = ["pvc", "restore", "-y", "no-room-left/data", "--snapshot", id];
    const { text } = await cluster.run(words, retaining);
    expect(text).toMatch(/w1 can spare only 20MiB[^]*wait for the data/);
    await soon("only the lost volume", async () => {
      const volumes = await listPersistentVolumes(cluster.objects);
      return volumes.filter(({ spec }) => spec.claimRef.namespace === space.name).length === 1;
    });
    expect(await space.listPods()).toEqual([]);

    expect(await space.run("pvc accept no-room-left/data", 2)).toContain("so it starts empty");
    expect(await space.follow(text, "pvc accept", " -y")).toContain(
      "no-room-left/data starts empty",
    );
    await space.addApp("app", ["data"]);
    expect(await space.read("data")).toEqual({});
    expect(await space.findings()).toBe("");
  });
}
