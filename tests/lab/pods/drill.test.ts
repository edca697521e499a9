/**
 * The drill of docs/recovery.md: the cluster and the apps' data return after the host of the only
 * controller has died. The kubelet, containerd, SQLite, restic and the S3 server are real. The
 * tests build on each other.
 */
import { cpSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { checkout } from "../../../dev/lab/paths";
import { OBJECT_STORE_KEY } from "../../../dev/lab/standIns/objectStore";
import { blocks, section } from "../../documents";
import { asScreen, expectScreen } from "../../screens";
import { soakTest } from "../../selection";
import { caFingerprint, kubectl } from "../cluster";
import { setSecret } from "../gitOpsSite";
import {
  MAIN,
  STACK,
  STACK_NAME,
  failingPreview,
  up,
  bootId,
  execute,
  failing,
  ok,
  on,
  outputOf,
  prepareStack,
  program,
  pulumi,
  resultOf,
  startCli,
  until,
} from "../lab";
import {
  RECOVER,
  chooseLastCluster,
  followScreen,
  killHost,
  loseState,
  reinstallHosts,
} from "../losses";
import { leaks, searchGuest, searchHost, searchOperator, watched } from "../secretSearch";
import { countTraffic } from "../traffic";
import { withRestic } from "./bucket";
import { SQLITE, checkLastBackup, checkRunning, countTransfers } from "./ledgers";
import { expectPodRunsLoadedImage } from "./loadedImage";
import { countVolumes, expectWaiting, killWhen } from "./owed";
import {
  EVERY_MINUTE,
  FIND_AGENT,
  PING_URL,
  PodSite,
  RUN_TIMER,
  START_TIMER,
  callApp,
  countPings,
  excludeFromBackups,
  manifests,
} from "./podSite";

const HELLO = "30080";
const SHOP = "30081";
const ITEMS = ["apples", "pears", "plums"];
const CLAIMS = ["shop/data", "shop/data-archive", "hello/visits", "bank/ledger"];
const AT_FIRST = { "vms.kc1.hypervisor": "hv2" };
const MORE_MEMORY = { ...AT_FIRST, "vms.kw2.memory": "256MiB" };
const SETTINGS_FILE = join(checkout, `Pulumi.${STACK_NAME}.yaml`);
const VARIABLE = "$PULUMI_CONFIG_PASSPHRASE";
const OUTSIDE_CI = ["CI=", "GITHUB_SHA=", "GITHUB_EVENT_PATH="];
/** What a terminal shows besides stdout: the question, and the last line of the run. */
const LINES_OF_RUN = 2;

const site = new PodSite();
site.use();
afterAll(() => reinstallHosts("hv2"));

const upAsOwner = () => execute("env", ...OUTSIDE_CI, process.execPath, MAIN, STACK, "up", "--yes");

const inWiki = (script: string) =>
  until("the wiki", 120, () => kubectl("kc1", `-n wiki exec deployment/wiki -- sh -c '${script}'`));

const inApp = (app: string, script: string) =>
  kubectl("kc1", `-n shop exec deployment/${app} -- sh -c '${script}'`);

/** The checksum, the owner and the mode of the shop's files in both claims, as it sees them. */
function describeFiles(): Promise<string> {
  const files = "/data/files/* /archive/files/*";
  const script = `sha256sum ${files} && stat -c "%n %u:%g %a" /data /archive ${files}`;
  return inApp("shop", script);
}

/** Runs a command up to its question, at which it ends without a terminal. */
async function untilQuestion(...words: string[]) {
  const { stdout, text } = await program(...words);
  const end = text.search(/^.*there is no terminal to ask/m);
  if (end < 0) throw new Error(`it has not asked:\n${text}`);
  return { stdout, text: text.slice(0, end) };
}

const commonParent = (a: string, b: string): string =>
  relative(a, b).startsWith("..") ? commonParent(dirname(a), b) : a;

const planOf = async (...words: string[]) => (await untilQuestion(...words)).stdout;

let filesAtBackup: string;
let ca: string;
let password: string;

const bucketSecrets = () => [password, OBJECT_STORE_KEY.secret, PING_URL];

const agentDirectory = (vm: string) => `/var/lib/microvms/${vm}/etc/pulumi-microvm/agent`;

/** The commit of the tree, and its uncommitted files. */
const describeTree = () => site.gitOps.git("status", "--porcelain=v2", "--branch");

async function expectShopOfBackup() {
  expect(await callApp(SHOP)).toBe(ITEMS.join(" "));
  expect(await describeFiles()).toBe(filesAtBackup);
  expect(await callApp(`${SHOP}/add/figs`)).toBe([...ITEMS, "figs"].join(" "));
  expect(await callApp(HELLO)).toBe("Good morning! This is visit 3.\n");
}

test("one up leads to apps that answer, and that write to their claims", async () => {
  for (const app of ["shop", "notes", "ledger"]) {
    site.addApp(app, manifests(app));
  }
  await site.set(AT_FIRST);
  const { code, seen } = await watched("up", "--yes", "--skip-preview");
  if (code !== 0) throw new Error(seen.match(/.*error:.*\n.*/g)?.join("\n") ?? seen);
  // Proves that the processes were sampled.
  expect(seen).toContain("src/provider/main.js");
  expect(leaks(seen, site.secrets)).toEqual([]);
  // A join token is gzip in base64.
  expect(seen.match(/H4sI[\w+/]{200}/)).toBeNull();
  ca = await caFingerprint("kc1");
  expect(await callApp(HELLO)).toBe("Hello from the lab! This is visit 1.\n");
  for (const item of ITEMS) await callApp(`${SHOP}/add/${item}`);
  expect(await callApp(SHOP)).toBe(ITEMS.join(" "));
});

test("a pod runs an image that images load has brought", () => expectPodRunsLoadedImage());

let setUpBackups: Awaited<ReturnType<PodSite["prepareBackups"]>>;

test("backup setup writes nothing for a wrong key", async () => {
  setUpBackups = await site.prepareBackups();
  const readAll = () => [site.readSiteFile(), readFileSync(SETTINGS_FILE, "utf8"), describeTree()];
  const before = readAll();
  const refused = await failing(setUpBackups(undefined, "BACKUP_SECRET_KEY=wrong"));
  expect(refused).toMatch(/cannot be used:\n.*(signature|Access Denied)/);
  expect(readAll()).toEqual(before);
  expect(readdirSync(site.bucketDirectory)).toEqual([]);
});

test("backup setup saves the cluster and each PVC, and checks them, in 40 lines", async () => {
  filesAtBackup = await describeFiles();
  expect(new Set(filesAtBackup.match(/^\w{64}/gm)).size).toBe(2 * ITEMS.length);
  for (const app of ["notes", "cache"]) await inApp(app, "echo saved >/data/text");
  await countTransfers(SQLITE);
  const tree = describeTree();
  const result = setUpBackups();
  await ok(result);
  const { stdout } = await result;
  password = (await resultOf("pvc", "password")).trim();
  for (const claim of CLAIMS) expect(stdout).toContain(`${claim} is backed up`);
  expect(await countPings()).toBe(1);
  expect(describeTree()).toBe(tree);
  expect(await checkLastBackup(SQLITE, password, "moment")).toBe("intact");
  // The manual shows a stack with a passphrase, and this one has a stand-in for Vault.
  const screen = stdout
    .replace(/\S*\/lab\.yaml/g, "stacks/lab.yaml")
    .replace(/the access to .* backupPassphrase/, () => `the passphrase, which is in ${VARIABLE}`);
  expectScreen("docs/backups.md", "setup", screen);
  expect(asScreen(screen).trim().split("\n").length + LINES_OF_RUN).toBeLessThanOrEqual(40);
});

test("the preview refuses a new key with a typo", async () => {
  const settings = readFileSync(SETTINGS_FILE);
  await setSecret("backupSecretKey", "typo");
  const refused = await failingPreview().finally(() => writeFileSync(SETTINGS_FILE, settings));
  expect(refused).toMatch(/signature|Access Denied/);
});

test("plain pulumi up deploys edits and a new namespace, and makes no commit", async () => {
  const chart = join(site.gitOps.tree, "charts", "wiki");
  mkdirSync(join(chart, "templates"), { recursive: true });
  writeFileSync(join(chart, "Chart.yaml"), "apiVersion: v2\nname: wiki\nversion: 1.0.0\n");
  // Its worker will die with the controller.
  writeFileSync(join(chart, "templates/all.yaml"), manifests("rowsChart").replace("kw1", "kw2"));
  site.addApp("wiki", manifests("wiki"));
  site.edit("apps/hello.yaml", "Hello from the lab!", "Good morning!");
  await site.set({ ...MORE_MEMORY, ...EVERY_MINUTE });
  const boot = await bootId("kw2");
  const tree = describeTree();
  await up();
  expect(describeTree()).toBe(tree);
  // The worker has restarted with its data.
  expect(await bootId("kw2")).not.toBe(boot);
  expect(await callApp(HELLO)).toBe("Good morning! This is visit 2.\n");
  await inWiki("echo first page >/data/text");
});

test("the timers make the backups that are due, and the daily check", async () => {
  const readResult = () =>
    kubectl("kc1", "-n pulumi-microvm get cm cluster-backup-result -o jsonpath={.data}");
  const before = await readResult();
  await on("kc1", "systemctl start k0s-backup || { journalctl -u k0s-backup; false; }");
  expect(await readResult()).toContain('"fault":""');
  expect(await readResult()).not.toBe(before);

  // A minute may not have passed since the setup.
  await until("the backup and the check", 120, async () => {
    expect(await on("kw1", RUN_TIMER)).toContain("shop/notes: complete");
    expect(await countPings()).toBeGreaterThan(1);
    return true;
  });
});

test("an up copies the scheduled backup to the other hypervisor", async () => {
  expect(await resultOf("backup", "list")).toMatch(/MiB {2}hv\d\s*$/);
  await resultOf("up", "--yes");
  expect(await resultOf("backup", "list")).toMatch(/MiB {2}hv1, hv2\s*$/);
});

test("an agent that is killed during a pause leaves no frozen pod and no view", async () => {
  await countTransfers(SQLITE);
  const LEFT = `grep -l 'frozen 1' /sys/fs/cgroup/kubepods/*/cgroup.events
    find /var -name '.view-of-*' -prune 2>/dev/null; true`;
  // The agent first runs tar during the pause. This one hangs, so that the kill meets the pause.
  const atKill = await on(
    "kw2",
    `printf '#!/bin/sh\\ntouch /run/paused; exec sleep 60\\n' >/hanging; chmod +x /hanging
    mount --bind /hanging /usr/bin/tar
    ${START_TIMER}
    until [ -e /run/paused ] || ! ${FIND_AGENT} >/dev/null; do sleep 0.2; done
    ${LEFT}
    systemctl kill --signal=KILL $(${FIND_AGENT} | cut -d ' ' -f 1)
    umount --lazy /usr/bin/tar`,
  );
  expect(atKill).toMatch(/cgroup.events[^]*view-of/);
  await until("the watchdogs", 60, async () => (await on("kw2", LEFT)) === "" || undefined);
  const transfers = await countTransfers(SQLITE);
  await countTransfers(SQLITE, transfers);
});

let transfersAtBackup: number;

test("plain backup saves everything, also the new app", async () => {
  transfersAtBackup = await countTransfers(SQLITE);
  const stdout = await resultOf("backup");
  expect(stdout).toContain("wiki/wiki is backed up");
  expect(stdout).toContain("bank/ledger is backed up. Its pods paused");
  expect(await checkLastBackup(SQLITE, password, "moment")).toBe("intact");
  expect(await resultOf("backup", "verify")).toContain("is whole");
  // If these writes are there at the end, the data has not come from the backup.
  expect(await callApp(`${SHOP}/add/too-late`)).toBe([...ITEMS, "too-late"].join(" "));
  await inWiki("echo unsaved >/data/text");
  await inApp("notes", "echo newer >/data/text");
});

test("no Secret of the cluster has a key of the bucket", async () => {
  const secrets = await kubectl(
    "kc1",
    "get secrets -A -o custom-columns=:.metadata.namespace,:.data",
  );
  const holders = bucketSecrets().map((secret) =>
    secrets.split("\n").flatMap((row) => (row.includes(btoa(secret)) ? row.split(" ", 1) : [])),
  );
  expect(holders).toEqual([[], [], []]);
});

test("no secret of the stack, cluster or bucket is in a plain state, log or file", async () => {
  const caKey = await on("kc1", "sed -n 3p /var/lib/k0s/pki/ca.key");
  const secrets = [...site.secrets, caKey, ...bucketSecrets().flatMap((one) => [one, btoa(one)])];
  const found = [await searchOperator(secrets)];
  for (const guest of ["kc1", "kw1", "kw2"]) found.push(await searchGuest(guest, secrets));
  expect(found).toEqual(["", "", "", ""]);

  const ofAgents = ["kc1", "kw2"].flatMap((vm) =>
    ["keys.sh", "settings.json"].map((name) => `${agentDirectory(vm)}/${name}`),
  );
  expect((await searchHost("hv2", secrets)).split("\n").sort()).toEqual(ofAgents);
  expect(await on("hv2", `stat -c '%U %a' ${agentDirectory("kw2")}`)).toBe("root 700");
});

test("on a healthy site, recover changes nothing", async () => {
  expect(await ok(program(...RECOVER))).toContain("nothing was changed");
});

test("status shows a healthy site", async () => {
  // Flux or a pod can be busy for a moment.
  await until("the screen of the manual", 90, async () => {
    expectScreen("docs/troubleshooting.md", "healthy", await resultOf("status"));
    return true;
  });
});

test("status and up keep to their numbers of logins and requests", async () => {
  const status = await countTraffic("status");
  const unchanged = await countTraffic("up", "--yes");
  const setting = { name: "setting", namespace: "default" };
  site.addApp(
    "setting",
    JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata: setting }),
  );
  const push = await countTraffic("up", "--yes");
  // Each of two hosts and three members once, for the command and for each pass of Pulumi.
  expect(status.logins).toBe(5);
  expect(unchanged.logins).toBeLessThanOrEqual(5);
  expect(push.logins).toBeLessThanOrEqual(status.logins + 2 * unchanged.logins);
  expect(status.requests).toBeLessThan(110);
  expect(unchanged.requests).toBeLessThan(120);
  // The wait for Flux polls, so the number of repeats depends on the machine.
  expect(push.distinctRequests).toBeLessThan(350);
  expect(push.requests).toBeLessThan(1500);
});

soakTest("a guest gets kubectl for one namespace, until the account is deleted", async () => {
  const home = site.gitOps.directory;
  const [recipe] = blocks(section("docs/operations.md", "Give someone kubectl"), "sh");
  const sh = (script: string) => execute("env", `HOME=${home}`, "bash", "-ec", `cd; ${script}`);
  const asGuest = (namespace: string) =>
    sh(`kubectl --kubeconfig guest.yaml get pods -n ${namespace}`);
  await ok(program("kubeconfig", join(home, "kubeconfig")));
  await sh(recipe);
  expect(readFileSync(join(home, "guest.yaml"), "utf8")).not.toContain("name: pulumi-microvm@");
  await asGuest("default");
  await expect(asGuest("shop")).rejects.toThrow("Forbidden");
  await kubectl("kc1", "delete serviceaccount guest -n default");
  await until("the refusal", 60, () =>
    expect(asGuest("default"))
      .rejects.toThrow("Unauthorized")
      .then(() => true),
  );
});

soakTest("the plans are those of the manual", async () => {
  expect(await resultOf("backup", "list")).toMatch(/\.tar\.gz\.age .* hv1, hv2/);
  expectScreen("docs/cli.md", "restart", await planOf("restart", "kw2"));
  expectScreen("docs/operations.md", "erase", await planOf("destroy", "--erase"));
  try {
    await site.set({ ...MORE_MEMORY, "vms.kw2.memory": "320MiB" });
    expectScreen("docs/cli.md", "up", await planOf("up"));
    await site.set({ ...MORE_MEMORY, "vms.kw2.hypervisor": "hv1", "vms.kw2.movedFrom": "hv2" });
    expectScreen("docs/operations.md", "move", await planOf("up"));
  } finally {
    await site.set(MORE_MEMORY);
  }
});

soakTest("a namespace gets the data of a chosen run, and reattach undoes that", async () => {
  const readNotes = () => until("the app", 120, () => inApp("notes", "cat /data/text"));
  const runs = await resultOf("pvc", "list", "shop");
  const [id = ""] = /\b[\da-f]{8}\b/.exec(runs) ?? [];
  const restore = ["pvc", "restore", "shop", "--to", id];
  const { text: plan } = await untilQuestion(...restore);
  const restored = await resultOf(...restore, "--yes");
  expect(await readNotes()).toBe("saved");

  const { stdout: status } = await program("status");
  const [released = ""] = /^Volumes of deleted PVCs:[^]*?\n\n/m.exec(status) ?? [];
  const claims = ["shop/data", "shop/data-archive", "shop/notes"];
  const reattached = await resultOf("reattach", ...claims, "--yes");
  expect(await readNotes()).toBe("newer");
  await ok(program("purge", ...claims, ...claims.flatMap((one) => ["--confirm", one])));

  expect(await resultOf("pvc", "list", "shop/notes")).toMatch(/1 file, 6 bytes +complete/);
  expect(await resultOf("pvc", "files", "shop/notes")).toMatch(/ 6 +text/);
  expectScreen("docs/backups.md", "restore-plan", plan.slice(plan.indexOf("The PVCs of shop")));
  expectScreen("docs/backups.md", "restore-result", restored);
  expectScreen("docs/recovery.md", "released", released);
  expect(reattached).toContain("Kept as released: pvc-");
});

test("the controller's host dies: one edit and one command bring all back", async () => {
  await killHost("hv2");
  let status = "";
  const text = await followScreen(["status"], async (screen) => {
    status = screen;
    expect(screen).toContain("forget: true");
    await site.set({ "hypervisors.hv2.forget": true, "vms.kw2.hypervisor": "hv1" });
  });
  expect(text).toMatch(/kc1, kw2 +new on hv1/);
  expect(text).toMatch(/shop\/cache +has no backup, and starts empty/);
  expect(text).toMatch(/shop\/notes +stays as it is, on kw1/);

  expect(text).toMatch(/Uploaded to the bucket[^]*shop\/data is backed up/);

  expect(await caFingerprint("kc1")).toBe(ca);
  await expectShopOfBackup();
  expect(await inApp("notes", "cat /data/text")).toBe("newer");
  expect(await inApp("cache", "ls /data")).toBe("");
  expect(await inWiki("cat /data/text")).toBe("first page");

  const [plan = ""] = /^hv2 counts as lost[^]*?\n( .*\n)+/m.exec(text) ?? [];
  expectScreen("docs/troubleshooting.md", "dead-host", status.slice(status.search(/^fault /m)));
  expectScreen("docs/recovery.md", "recover-plan", plan);
  expectScreen("docs/recovery.md", "recover-result", text.slice(text.search(/^\w+ is recovered/m)));
});

test("the new worker holds its name against the one that it has replaced", async () => {
  await until("its generation", 120, async () => {
    const holders = await kubectl("kc1", "get nodes -l pulumi-microvm/generation=1 -o name");
    expect(holders).toBe("node/kw2");
    return true;
  });
});

test("the database that was running is back from the bucket, intact and running", async () => {
  expect(await checkRunning(SQLITE)).toBe("intact");
  const inPod = await kubectl("kc1", "-n bank logs deployment/ledger");
  expect(Number(/begins with (\d+)/.exec(inPod)?.[1])).toBeGreaterThanOrEqual(transfersAtBackup);
  await countTransfers(SQLITE, await countTransfers(SQLITE));
});

soakTest(
  "after a fire, the bucket, its keys, the passphrase and the SSH key are enough",
  async () => {
    const passphrase = (await outputOf(pulumi("config", "get", "backupPassphrase", STACK))).trim();
    await reinstallHosts("hv1", "hv2");
    await loseState();
    const tree = describeTree();
    const target = join(site.gitOps.directory, "restored");
    await withRestic(passphrase, `restic restore latest --target ${target}`, ".site");
    // The lab's project is this checkout, so only its settings are replaced, beside the tree.
    for (const path of [SETTINGS_FILE, site.gitOps.tree]) {
      rmSync(path, { recursive: true });
      cpSync(join(target, relative(commonParent(checkout, site.gitOps.tree), path)), path, {
        recursive: true,
      });
    }
    expect(describeTree()).toBe(tree);
    await prepareStack();
    await site.set(AT_FIRST);
    const { text } = await program("backup", "verify");
    const [, stored = text] = /only the bucket has the newest backup, (\S+)/.exec(text) ?? [];
    expect(await resultOf("backup", "verify", stored)).toContain(`${stored} is whole`);
    await followScreen(["up"], async (screen) => {
      expect(screen).toMatch(/creates a new, empty cluster, but a backup .* is in the bucket/);
      const draft = join(site.gitOps.tree, "draft.txt");
      writeFileSync(draft, "");
      const refused = await program(...RECOVER).finally(() => rmSync(draft));
      expect(refused.text).toMatch(/uncommitted changes .*; nothing was changed/);
      return chooseLastCluster();
    });
    expect(await caFingerprint("kc1")).toBe(ca);
    await expectShopOfBackup();
    expect(await checkRunning(SQLITE)).toBe("intact");
    // The previous recovery has ended with a backup.
    expect(await inApp("notes", "cat /data/text")).toBe("newer");
  },
);

soakTest("without a backup of the cluster, a new one gets the data of the claims", async () => {
  await inApp("notes", "echo saved again >/data/text");
  await kubectl("kc1", `-n shop ${excludeFromBackups("data", "data-archive")}`);
  await ok(program("pvc", "backup", "shop"));
  await inApp("notes", "echo newest >/data/text");
  await reinstallHosts("hv2");
  site.loseClusterBackups();
  await on("hv1", "rm -rf /var/lib/pulumi-microvm/backups");
  expect(await followScreen(["up"])).toContain("new, from Git");
  expect(await caFingerprint("kc1")).not.toBe(ca);
  await expectShopOfBackup();
  expect(await inApp("notes", "cat /data/text")).toBe("newest");
});

soakTest("backup setup can be repeated", async () => {
  expect(await ok(setUpBackups())).toContain("Your URL was called");
  expectScreen("docs/backups.md", "check", await resultOf("pvc", "check"));
});

soakTest(
  "after Flux has brought a deleted namespace back empty, status has the command",
  async () => {
    const transfers = await countTransfers(SQLITE);
    await ok(program("pvc", "backup", "bank"));
    await kubectl("kc1", "delete namespace bank");
    const request = `reconcile.fluxcd.io/requestedAt=${Date.now()}`;
    await kubectl("kc1", `-n flux-system annotate --overwrite kustomization/apps ${request}`);
    await countTransfers(SQLITE);
    const { code, stdout } = await program("status");
    expect(stdout).toContain("bank/ledger has a new volume");
    expect(code).toBe(5);
    const [remedy = ""] = /(reattach|pvc restore) .*bank\/ledger/.exec(stdout) ?? [];
    await ok(program(...remedy.split(" "), "--yes"));
    expect(await countTransfers(SQLITE)).toBeGreaterThanOrEqual(transfers);
    expect(await checkRunning(SQLITE)).toBe("intact");
  },
);

soakTest("an app with backups leaves without a finding, and its backups stay", async () => {
  site.edit("apps/kustomization.yaml", "  - ledger.yaml\n", "");
  const tree = describeTree();
  expect(await upAsOwner()).toContain("is deployed");
  expect(describeTree()).toBe(tree);
  await kubectl("kc1", "wait namespace/bank --for=delete --timeout=2m");
  expect(await resultOf("pvc", "check")).toContain("Your URL was called");
  expect(await resultOf("pvc", "list")).toContain("bank/ledger: ");
});

// pods/wholeApp has the long form, with PostgreSQL.
test("the shop waits through a killed rollback, and is whole after a rename", async () => {
  const orders = await callApp(SHOP);
  const files = await describeFiles();
  await ok(program("pvc", "backup", "shop"));
  await callApp(`${SHOP}/add/mistake`);
  const running = startCli("pvc", "restore", "shop", "--to", new Date().toISOString(), "--yes");
  await killWhen(running, running.printed(/restoring shop\/data-archive/));
  expect(await kubectl("kc1", "-n shop get pods -l app=shop -o jsonpath={..phase}")).toBe(
    "Pending",
  );
  await resultOf(...(await expectWaiting("shop")), "--yes");
  expect([await callApp(SHOP), await describeFiles()]).toEqual([orders, files]);

  const volumes = await countVolumes("shop");
  const word = "annotations: { pulumi-microvm/renamed-from: data-archive }";
  site.edit("apps/shop.yaml", "{ name: data-archive,", `{ name: archive, ${word},`);
  site.edit("apps/shop.yaml", "claimName: data-archive", "claimName: archive");
  await up();
  expect([await callApp(SHOP), await describeFiles()]).toEqual([orders, files]);
  expect(await countVolumes("shop")).toBe(volumes);
});
