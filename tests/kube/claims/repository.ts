/** A repository that is damaged, locked, new, or used twice at once. */
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { listK8upPods } from "../../../operations/backups/claims/pods";
import { soon } from "../storage";
import { backups, expectClaims } from "./harness";
import { BackupNamespace } from "./namespace";

const LEASE = "/apis/coordination.k8s.io/v1/namespaces/k8up/leases/claim-backups-init";

/** Changes one bit of the pack with the last part of a file or a directory of the claim `data`. */
async function flipBit(space: BackupNamespace, name: string) {
  const node = z.object({
    name: z.string(),
    content: z.array(z.string()).nullish(),
    subtree: z.string().optional(),
  });
  const tree = await space.sh(
    `restic cat tree "$(restic snapshots --json --path /data/data | jq -r '.[-1].id'):/data/data"`,
  );
  const { nodes } = z.object({ nodes: z.array(node) }).parse(JSON.parse(tree));
  // restic stores a name with escapes.
  const found = nodes.find((one) => `"${one.name}"` === JSON.stringify(name));
  const place = await space.sh(`
    for index in $(restic list index); do restic cat index "$index"; done |
      jq -r --arg id ${found?.subtree ?? found?.content?.at(-1)} \\
        '.packs[] | "\\(.id) \\(.blobs[] | select(.id == $id).offset)"'`);
  const [pack = "", offset] = place.trim().split(" ");
  const path = join(space.repository, "data", pack.slice(0, 2), pack);
  const bytes = readFileSync(path);
  bytes.writeUInt8(bytes.readUInt8(Number(offset) + 20) ^ 1, Number(offset) + 20);
  writeFileSync(path, bytes);
}

export function testRepository() {
  test.concurrent("changed bits cost their files, and the rest is offered", async () => {
    const space = await BackupNamespace.create("bit-rot");
    const intact = Object.fromEntries(Array.from({ length: 99 }, (_, n) => [`f${n}`, `text ${n}`]));
    // It has several parts, so restic writes it with a hole.
    const large = "f[1]* $HOME\\ ";
    const directory = await space.addClaim("data", {
      ...intact,
      [large]: randomBytes(5e6).toString("hex"),
    });
    mkdirSync(join(directory, "folder"));
    await space.write("data", { "folder/file": "inside" });
    // A hard link, and two names that JSON cannot tell apart. The first one shares the large file.
    await space.sh(`cd '${directory}'; ln f\\[* link; cp link $'n\\xe9'; echo whole >$'n\\xe8'`);
    await space.addClaim("log", { file: "log" });
    await space.addClaim("other", { file: "other" });
    await space.backUp();
    await flipBit(space, large);
    await flipBit(space, "folder");
    await space.replaceClaim("data", { file: "present" });
    await space.replaceClaim("other");

    await space.replaceClaim("log");
    const volumes = ["data", "log"].map((name) => ({
      name,
      persistentVolumeClaim: { claimName: name },
    }));
    await space.addApp("app", "data", { volumes });

    const text = await space.restore("data bit-rot/log bit-rot/other", 1);
    expect(text).toContain(`4 paths of bit-rot/data:\n  ${large}\n  folder\n  link\n  n`);
    expect(text).toContain("log is unchanged, because its app also needs bit-rot/data");
    expect(await space.read("log")).toEqual({});
    expect(await space.read("data")).toEqual({ file: "present" });
    expect(await space.read("other")).toEqual({ file: "other" });

    const [remedy = ""] = /restore bit-rot\/data .* --partial/.exec(text) ?? [];
    expect(await expectClaims(`${remedy} --yes`)).toContain("lacks 4 paths of its backup");
    const restored = await space.directoryOf("data");
    expect(await space.sh(`cd '${restored}'; head -c 9 n*; rm n*`)).toBe("whole\n");
    expect(await space.read("data")).toEqual(intact);
    expect(await space.read("log")).toEqual({ file: "log" });
  });

  test.concurrent("two listings and a restore pass the lock of a killed prune", async () => {
    const space = await BackupNamespace.create("stale-lock");
    const directory = await space.addClaim("data", { file: "rows" });
    await space.sh(`chown -R 70:71 '${directory}' && chmod 750 '${directory}'`);
    await space.backUp();
    // The prune has its lock when it waits for this index, which is a pipe.
    await space.sh(`cd "$RESTIC_REPOSITORY"
      index=index/${"0".repeat(64)}
      mkfifo $index
      restic prune --no-cache & exec 3>$index
      kill -KILL $! && rm $index`);
    expect(readdirSync(join(space.repository, "locks"))).toHaveLength(1);

    const lists = await Promise.all([1, 2].map(() => expectClaims("snapshots stale-lock/data")));
    for (const list of lists) expect(list).toContain("1 file, 4 bytes  complete");
    await soon(
      "only the pod of the backup",
      async () => (await listK8upPods(backups.objects, space.name)).length === 1,
    );
    await space.replaceClaim("data");
    await space.restore("data");
    expect(await space.read("data")).toEqual({ file: "rows" });
    expect(statSync(await space.directoryOf("data"))).toMatchObject({
      uid: 70,
      gid: 71,
      mode: 0o40750,
    });
    const refusal = await space.backUp(1);
    expect(refusal).toMatch(/repository is already locked exclusively by .*GID \d+\)\n/);
    await backups.storage.delete(space.k8upPath("backups"));
    const [, unlock = "missing"] = /restic -r \S+stale-lock\S* (.*)/.exec(refusal) ?? [];
    await space.sh(`restic ${unlock}`);
    expect(await space.backUp()).toContain("stale-lock/data is backed up");
  });

  test.concurrent("two first backups at once make one repository", async () => {
    const options = { path: "shared", withoutRepository: true };
    const one = await BackupNamespace.create("race-one", options);
    const two = await BackupNamespace.create("race-two", options);
    for (const space of [one, two]) await space.addClaim("data", { file: space.name });
    // The test holds the lease, so that both pods are ready for `init` at the same moment.
    await backups.objects.patch(LEASE, { spec: { holderIdentity: "the test" } });
    const both = Promise.all([one.backUp(), two.backUp()]);
    for (const space of [one, two]) {
      const pod = await space.awaitK8upPod(/Running/);
      await soon("the wait", () =>
        Promise.resolve(backups.pods.log(pod).includes("waiting for the init")),
      );
    }
    expect(existsSync(one.repository)).toBe(false);
    await backups.objects.patch(LEASE, { spec: { holderIdentity: "" } });
    await both;
    expect(readdirSync(join(one.repository, "keys"))).toHaveLength(1);
    expect(await one.sh("restic check --read-data")).toContain("no errors were found");
  });
}
