/** Which PVCs get a backup, and what the commands say about one that is not complete. */
import { existsSync, rmSync } from "node:fs";
import { ProviderError } from "../../../src/base/errors";
import { PV_API } from "../../../src/clients/kube/volumes";
import {
  BACKUP_ANNOTATION,
  BACKUP_OPTIONS_ANNOTATION,
} from "../../../src/backups/contract/backups";
import { claimSpec } from "../storage";
import { EXCLUDED_NAMESPACE, TAINTED, cluster } from "./harness";
import { BackupNamespace, annotated } from "./namespace";

const FILES = { file: "rows" };
const withOptions = (value: string) => annotated({ [BACKUP_OPTIONS_ANNOTATION]: value });

/** These tests act on all namespaces, so they come first. Each needs the one before it. */
export function testWholeSite() {
  let space: BackupNamespace;

  test("without a bucket, backup saves the cluster, and names the PVCs", async () => {
    space = new BackupNamespace("first");
    expect(await space.run("backup --all")).toBe("The cluster is backed up.\n");
    await cluster.storage.addNamespace(space.name);
    await space.addClaim("data", FILES);
    await space.addClaim("cache", FILES, annotated({ [BACKUP_ANNOTATION]: "false" }));
    const text = await space.run("backup");
    expect(text).toMatch(/cluster is backed up[^]*not backed up first\/data\.\n.*backup setup/);
    await space.run("backup --all", 5);
    for (const words of ["backup", "list", "files first/data", "restore first/data", "check"]) {
      expect(await space.run(`pvc ${words}`, 1)).toMatch(/has no bucket[^]*backup setup/);
    }
  });

  test("with a bucket, it saves each PVC that is not excluded, in any namespace", async () => {
    const excluded = await BackupNamespace.create(EXCLUDED_NAMESPACE, space.access);
    expect(await space.run("pvc list")).toBe("The bucket has no backup of a PVC.\n");
    await excluded.addClaim("data", FILES);
    const later = await BackupNamespace.create("later", space.access);
    const node = { "volume.kubernetes.io/selected-node": TAINTED.node };
    await later.addClaim("db", FILES, annotated({ ...node, [BACKUP_ANNOTATION]: "yes" }));
    await later.addUnboundClaim("waiting");
    expect(await space.run("backup")).toBe(
      "The cluster is backed up.\nfirst/data is backed up.\nlater/db is backed up.\n",
    );
    expect(await space.run("pvc list")).toMatch(
      /^first\/data: 1 backup, the last of .* UTC\nlater\/db: 1 backup, .*\n$/,
    );
    expect(await space.run("pvc backup first/cache later/d", 1)).toContain(
      "matches first/cache and later/d",
    );
  });

  test("a failure of the cluster's backup, or of one worker, costs no other backup", async () => {
    cluster.backUpItself.mockRejectedValueOnce(new ProviderError("operation", "etcd is down"));
    await cluster.setReady(TAINTED.node, "Unknown");
    const text = await space.run("backup", 1).finally(() => cluster.setReady(TAINTED.node, "True"));
    expect(text).toMatch(
      /etcd is down[^]*first\/data is backed up[^]*of later\/db: no ready worker/,
    );
  });
}

export function testBackups() {
  test.concurrent("any name and any access mode works, in a restricted namespace", async () => {
    const space = await BackupNamespace.create("strict");
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
    await cluster.objects.patch("/api/v1/namespaces/strict", { metadata: { labels } });
    const modes = { ["n".repeat(68)]: "ReadWriteOncePod", "app.v2": "ReadOnlyMany" };
    const names = Object.keys(modes);
    for (const [name, mode] of Object.entries(modes)) {
      await space.addClaim(name, { file: name }, { spec: { accessModes: [mode] } });
    }
    await space.backUp();
    for (const name of names) {
      await space.write(name, { file: "lost" });
      await space.lose(name);
    }
    await space.restore(names.join(" strict/"));
    for (const name of names) expect(await space.read(name)).toEqual({ file: name });
    expect(await space.findings()).toBe("");
  });

  test.concurrent("a wrong annotation or a Block volume is named, and stops no other", async () => {
    const space = await BackupNamespace.create("faulty");
    await space.addClaim("all", FILES, withOptions('["--exclude", "/data/*/*"]'));
    await space.addClaim("invalid", FILES, withOptions('["--exclude-file", "/missing"]'));
    await space.addClaim("good", FILES);
    const block = { ...claimSpec("1Mi", "raw"), volumeMode: "Block" };
    const csi = { driver: "network.example.org", volumeHandle: "raw" };
    const spec = { ...block, resources: undefined, csi, capacity: { storage: "1Mi" } };
    await cluster.objects.create(PV_API, { metadata: { name: "raw" }, spec });
    await space.add("v1", "PersistentVolumeClaim", "raw", { spec: block });
    await space.volumeOf("raw");

    const text = await space.backUp(1);
    expect(text).toContain("faulty/good is backed up");
    for (const said of [text, await space.findings()]) {
      expect(said).toMatch(/faulty\/all is incomplete.\n.*excludes all files/);
      expect(said).toMatch(/faulty\/invalid is incomplete.\n[^]*--exclude-file/);
      expect(said).toMatch(/faulty\/raw: it has volumeMode: Block[^]*k8up.io\/backup: "false"/);
    }
    expect(await space.restore("raw --from faulty/good", 1)).toContain("volumeMode: Block");

    await cluster.storage.sh(`kubectl -n faulty annotate pvc raw ${BACKUP_ANNOTATION}=false
      kubectl -n faulty annotate pvc all invalid ${BACKUP_OPTIONS_ANNOTATION}-`);
    await space.follow(text, "pvc backup faulty/all");
    await space.follow(text, "pvc backup faulty/invalid");
    expect(await space.findings()).toBe("");
  });

  test.concurrent("an annotation leaves out the live files beside a dump", async () => {
    const space = await BackupNamespace.create("dumps");
    const files = { "app.db": "", "app.db-wal": "", "pgdata/PG_VERSION": "", dump: "rows" };
    // Sites have these patterns from the recipes for SQLite and PostgreSQL.
    const options = '["--exclude", "/data/*/app.db*", "--exclude", "/data/*/pgdata*"]';
    await space.addClaim("data", files, withOptions(options));
    await space.backUp();
    expect(await space.run("pvc files dumps/data")).toMatch(/^Files in .*\n.* dump\n$/);
  });

  test.concurrent("an emptied bucket is an error, and gets no new repository", async () => {
    const space = await BackupNamespace.create("emptied");
    await space.addClaim("data", FILES);
    rmSync(space.access.repository, { recursive: true });
    for (const text of [await space.backUp(1), await space.restore("data", 1)]) {
      expect(text).toMatch(/no longer has this repository[^]*accept the loss.*backup setup/);
    }
    expect(existsSync(space.access.repository)).toBe(false);
  });
}
