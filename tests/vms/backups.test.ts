/**
 * The backups of a PVC on Ceph, with a real kernel, kubelet and containers. The scenarios build on
 * each other. One worker is enough for them, and its system has the backups from the first boot.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { z } from "zod";
import { HOLDER_LABEL } from "../../src/backups/contract/backups";
import { BACKUP_KEYS } from "../../dev/lab/standIns/objectStore";
import { terminate } from "../lab/kill";
import { MAIN, STACK, awaitBuilt, execute, ok, on, program, resultOf, until } from "../lab/lab";
import type { Started } from "../lab/lab";
import { BUCKET_ADDRESS, serveBucket } from "../lab/pods/bucket";
import { apply, kube } from "./kube";
import { provisionNextClaim } from "./provisioner";
import { AN_HOUR_MS, QemuSite, up } from "./site";

jest.setTimeout(2 * AN_HOUR_MS);

const CLAIM = "default/ledger";
const site = new QemuSite();
const bucketDirectory = mkdtempSync(join(tmpdir(), "pulumi-microvm-bucket-"));
let bucket: Started | undefined;

awaitBuilt("k0s");
beforeAll(async () => {
  await site.open();
  bucket = await serveBucket(bucketDirectory);
});
afterAll(async () => {
  if (bucket !== undefined) await terminate(bucket);
  rmSync(bucketDirectory, { recursive: true, force: true });
  await site.close();
});

/** The directory of the first pod in the PVC, and the checksum of its file that never changes. */
const first = { directory: "", checksum: "" };

const inLedger = (command: string): Promise<string> =>
  kube(`exec deployment/ledger -- env -C /volume/${first.directory} ${command}`);
const readNumbers = async (file: string): Promise<number[]> =>
  (await inLedger(`cat ${file}`)).split("\n").map(Number);
const countDebits = async (): Promise<number> => (await readNumbers("debit")).length;

const awaitNoMappedImage = (): Promise<string> =>
  until("the unmount", 600, () => on("kq1", "! ls /dev/rbd*"));

const backupList = z.object({
  backups: z.array(z.object({ id: z.string(), isComplete: z.boolean() })),
});
const listBackups = async (): Promise<z.infer<typeof backupList>["backups"]> =>
  backupList.parse(JSON.parse(await resultOf("pvc", "list", CLAIM, "--json"))).backups;

test("a site with a bucket runs a pod that writes to a PVC on Ceph", async () => {
  await site.set({ "vms.kq2": undefined, "hypervisors.hv2": undefined });
  const keys = Object.entries(BACKUP_KEYS).map((variable) => variable.join("="));
  const setUp = ["backup", "setup", BUCKET_ADDRESS, "--no-deploy"];
  await execute("env", ...keys, process.execPath, MAIN, STACK, ...setUp);
  await ok(up());
  await apply("ceph.yaml", "deployment/mon", "deployment/osd");
  await Promise.all([apply("ledger.yaml", "deployment/ledger"), provisionNextClaim()]);

  first.directory = await kube("get pods -l app=ledger -o jsonpath={..metadata.name}");
  await until("the first line", 300, countDebits);
  first.checksum = await inLedger("sha256sum still");
  expect(await inLedger("findmnt --output=SOURCE /volume")).toContain("/dev/rbd");
});

test("a backup pauses the pod, which then goes on", async () => {
  expect(await ok(program("pvc", "backup"))).toContain(`${CLAIM} is backed up. Its pods paused`);
  const lines = await countDebits();
  await until("a further line", 60, async () => (await countDebits()) > lines || undefined);
});

test("while no pod has the PVC, a holder gets it mounted for a backup", async () => {
  await kube("scale deployment/ledger --replicas=0");
  await awaitNoMappedImage();
  expect(await ok(program("pvc", "backup"))).toContain(`${CLAIM} is backed up.\n`);
  expect(await resultOf("pvc", "files", CLAIM, first.directory)).toContain("ended");
  await awaitNoMappedImage();
  expect(await kube(`get pods -l ${HOLDER_LABEL} -o name`)).toBe("");
});

test("a restore puts the moment of the first backup into a new volume", async () => {
  await kube("scale deployment/ledger --replicas=1");
  await kube("rollout status deployment/ledger --timeout=14m");
  await inLedger("rm still");
  const backups = await listBackups();
  expect(backups.map(({ isComplete }) => isComplete)).toEqual([true, true]);

  const restore = program("pvc", "restore", CLAIM, "--snapshot", backups[0]?.id ?? "", "--yes");
  const [text, volume] = await Promise.all([ok(restore), provisionNextClaim()]);
  expect(text).toContain(`${CLAIM} has the data of its backup, and restic has verified it.`);
  expect(await kube("get pvc ledger -o jsonpath={.spec.volumeName}")).toBe(volume);

  expect((await inLedger("ls")).split("\n")).toEqual(["credit", "debit", "still"]);
  expect(await inLedger("sha256sum still")).toBe(first.checksum);
  const debits = await readNumbers("debit");
  expect(debits).toEqual(debits.map((_, index) => index + 1));
  expect([debits, debits.slice(0, -1)]).toContainEqual(await readNumbers("credit"));
});
