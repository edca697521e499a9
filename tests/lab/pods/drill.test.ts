/**
 * The drill of docs/recovery.md: an app's data returns after its host has lost its disk. The
 * kubelet, containerd, K8up, restic and the S3 server are real. The tests build on each other.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { renewHost } from "../../../lab/machines/hosts";
import { HOSTS } from "../../../lab/machines/network";
import { kubectl } from "../cluster";
import { bootId, expectNoChanges, ok, on, program, up } from "../lab";
import { PodSite, callApp, countPings } from "./podSite";

const HELLO = "30080";
const SHOP = "30081";
const ITEMS = ["apples", "pears", "plums"];
const CLAIMS = ["shop/data", "shop/data-archive", "hello/visits"];
const MORE_MEMORY = { "vms.kw2.memory": "256MiB" };

const site = new PodSite();
site.use();

/** The checksum, the owner and the mode of the shop's files in both claims, as it sees them. */
function describeFiles(): Promise<string> {
  const files = "/data/files/* /archive/files/*";
  const script = `sha256sum ${files} && stat -c "%n %u:%g %a" /data /archive ${files}`;
  return kubectl("kc1", `-n shop exec deployment/shop -- sh -c '${script}'`);
}

let filesAtBackup: string;

test("one up leads to apps that answer, and that write to their claims", async () => {
  site.addApp("shop", readFileSync(join(__dirname, "shop.yaml"), "utf8"));
  await up();
  expect(await callApp(HELLO)).toBe("Hello from the lab! This is visit 1.\n");
  for (const item of ITEMS) await callApp(`${SHOP}/add/${item}`);
  expect(await callApp(SHOP)).toBe(ITEMS.join(" "));
});

test("an up adds backups, changes an answer, and restarts the worker with its data", async () => {
  const boot = await bootId("kw2");
  expect(await site.addBackups()).toContain("hello and shop");
  site.edit("apps/hello.yaml", "Hello from the lab!", "Good morning!");
  await site.set(MORE_MEMORY);
  await ok(program("up", "--yes"));
  expect(await bootId("kw2")).not.toBe(boot);
  expect(await callApp(HELLO)).toBe("Good morning! This is visit 2.\n");
  expect(await callApp(SHOP)).toBe(ITEMS.join(" "));
});

test("claims backup saves each claim", async () => {
  filesAtBackup = await describeFiles();
  expect(new Set(filesAtBackup.match(/^\w{64}/gm)).size).toBe(2 * ITEMS.length);
  const text = await ok(program("claims", "backup"));
  for (const claim of CLAIMS) expect(text).toContain(`${claim} is backed up`);
  // If this row is there at the end, the data has not come from the backup.
  expect(await callApp(`${SHOP}/add/too-late`)).toContain("too-late");
});

test("the timer sends the cluster's backup to the store, and the check calls the URL", async () => {
  await on("kc1", "systemctl start k0s-backup || { journalctl -u k0s-backup; false; }");
  expect(await countPings()).toBe(0);
  await ok(program("claims", "check"));
  expect(await countPings()).toBe(1);
});

test("the host is installed again on an empty disk", async () => {
  await Promise.all(HOSTS.filter(({ name }) => name === "hv2").map(renewHost));
  await site.set({ ...MORE_MEMORY, "hypervisors.hv2.forget": true });
  await up();
  await site.set(MORE_MEMORY);
  await up();
  expect(await on("kw2", "find /var -name shop.db")).toBe("");
});

test("the command that status prints restores the rows and the files of the backup", async () => {
  const { text: status } = await program("status");
  const named = [...status.matchAll(/claims restore((?: [\w-]+\/[\w-]+)+)/g)].flatMap(
    ([, claims = ""]) => claims.trim().split(" "),
  );
  expect(new Set(named)).toEqual(new Set(CLAIMS));
  await ok(program("claims", "restore", ...named, "--yes"));

  expect(await callApp(SHOP)).toBe(ITEMS.join(" "));
  expect(await describeFiles()).toBe(filesAtBackup);
  expect(await callApp(`${SHOP}/add/figs`)).toBe([...ITEMS, "figs"].join(" "));
  expect(await callApp(HELLO)).toBe("Good morning! This is visit 3.\n");
  await expectNoChanges();
});

test("the upkeep of the backups succeeds in K8up's image", async () => {
  await kubectl("kc1", "-n k8up create job upkeep --from=cronjob/claim-backups-upkeep");
  await kubectl("kc1", "-n k8up wait job/upkeep --for=condition=Complete --timeout=5m");
  expect(await kubectl("kc1", "-n k8up logs job/upkeep")).not.toMatch(/error|not found/i);
});
