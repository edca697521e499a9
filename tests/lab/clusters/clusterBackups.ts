/**
 * Backups of a cluster, and its restore after all of its data was lost. The commands come from
 * docs/backups.md and docs/recovery.md, and run as they stand there.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { commands, read } from "../../documents";
import { followProcedure } from "../../remedies/follow";
import { sample } from "../../sample";
import { soakTest } from "../../selection";
import {
  NO_DATA,
  awaitNodes,
  caFingerprint,
  clusterSite,
  expectMembers,
  hypervisorOf,
  kubectl,
  loseDisk,
  wipeData,
} from "../cluster";
import type { Shape } from "../cluster";
import { Gate, cutLinks, gone, signal } from "../kill";
import { journalEnd, mutations } from "../journal";
import {
  MAIN,
  STACK,
  answers,
  execute,
  expectNoChanges,
  failing,
  failingUp,
  giveConsent,
  lab,
  ok,
  on,
  prepareStack,
  program,
  pulumi,
  reboot,
  start,
  until,
  up,
} from "../lab";
import type { Ended, Started } from "../lab";
import { operatorOf } from "../operator";
import type { Changes } from "../operator";
import type { SiteCopy } from "../site";
import { leaks, searchGuest, searchHost, searchOperator } from "../secretSearch";

const GUIDE = read(join("docs", "backups.md")) + read(join("docs", "recovery.md"));
const KEY = "backup-key.txt";
const FILE = "cluster.tar.gz.age";
const OTHER_KEY = "other-key.txt";

/** It would be erased with its claim. */
const VOLUME = {
  apiVersion: "v1",
  kind: "PersistentVolume",
  metadata: { name: "data" },
  spec: {
    accessModes: ["ReadWriteOnce"],
    capacity: { storage: "1Mi" },
    hostPath: { path: "/var/data" },
    persistentVolumeReclaimPolicy: "Delete",
  },
};

/** The keys and the backups. */
let directory: string;
const at = (name: string): string => join(directory, name);
const restoring = (file = FILE, key = KEY): string[] => [
  "restore",
  at(file),
  "--identity",
  at(key),
  "--yes",
];

/** A command of the guide. */
const run = ([name = "", ...words]: readonly string[]): Promise<Ended> =>
  name === "pulumi-microvm" ? program(...words) : lab(["exec", name, ...words]);

/** What `restore` says when it begins a step. */
const STEPS = ["setting their data aside", "restoring the backup", "removing what", "the kubelets"];

type Cut = (running: Started) => Promise<unknown>;

/** The operation on the host goes on. */
const kill: Cut = (running) => gone(signal(running, MAIN, "SIGKILL"));

const CUTS: Readonly<Record<string, Cut>> = {
  "the links are cut": () => cutLinks("hv1"),
  "the power of hv1 fails": async () => {
    await reboot("hv1", "--hard");
    await answers("c1");
  },
};

const begun = ([, ...rest]: readonly string[]): Started =>
  start(["exec", process.execPath, MAIN, STACK, ...rest]);

/** Cut at the beginning of a step. The command may go on. */
async function cutAt(words: readonly string[], step: string, cut: Cut): Promise<void> {
  const running = begun(words);
  await running.printed(new RegExp(step));
  await cut(running);
  await running.ended;
}

const killed = (words: readonly string[], step: string): Promise<void> => cutAt(words, step, kill);

/** Cuts a backup. The next one succeeds, and leaves no temporary files. */
async function cutBackup(cut: Cut): Promise<void> {
  const gate = new Gate("c1");
  await gate.install();
  await gate.stopAt(1, "making a backup");
  const backup = begun(["pulumi-microvm", "backup"]);
  expect(await gate.reached(backup)).toBe(true);
  await cut(backup);
  await gate.remove();
  await backup.ended;
  await until("the API", 120, () => kubectl("c1", "get --raw /readyz"));
  await ok(program("backup"));
  expect(await on("c1", "ls /var/lib/k0s/pulumi-microvm")).not.toContain("archiving");
}

/** The commands of a section of the guide, with our paths. The lab runs the program without npx. */
function section(title: string): string[][] {
  const text = GUIDE.split(/^#+ /m).find((part) => part.startsWith(`${title}\n`)) ?? "";
  const ours = text.replaceAll(FILE, at(FILE));
  const found = commands(ours).map((words) => words.filter((word) => word !== "npx"));
  expect(found.length).toBeGreaterThan(0);
  return found;
}

const namesOf = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index + 1}`);

/** A line of a private key, and a part of it as Kubernetes has it in a Secret. */
async function secretsOf(controller: string): Promise<string[]> {
  const pem = await on(controller, "cat /var/lib/k0s/pki/ca.key");
  const own = readFileSync(at(KEY), "utf8").trim().split("\n").at(-1) ?? "";
  return [pem.split("\n")[2] ?? "", own];
}

export function clusterBackups(site: SiteCopy, shape: Shape): void {
  const controllers = namesOf("c", shape.controllers);
  const workers = namesOf("w", shape.workers);
  let ca: string;
  let withBackups: Changes;
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-canary-"));
  });
  afterAll(() => rmSync(directory, { recursive: true }));

  test("a backup is on two hypervisors, encrypted, and can be checked", async () => {
    const keygen = ["age-keygen", "-o", at(KEY)];
    const recipient = /age1\w+/.exec(await ok(run(keygen)))?.[0] ?? "";
    const backup = { recipients: [recipient], keep: 2, schedule: "daily" };
    withBackups = { ...clusterSite(shape), "cluster.backup": backup };
    await site.set(withBackups);
    await up();
    const backupsAfterLoss = async () =>
      (await program("status", "--json")).stdout.match(/(?<="backup": ")\w+/g);
    expect(await backupsAfterLoss()).toEqual(["none", "none"]);
    ca = await caFingerprint("c1");
    await kubectl("c1", "create configmap before --from-literal=a=b");
    await on("c1", `echo '${JSON.stringify(VOLUME)}' | k0s kubectl create -f -`);
    const texts: string[] = [];
    for (const words of section("Make a backup")) {
      // The stack has no age key.
      const identity = words.includes("verify") ? ["--identity", at(KEY)] : [];
      texts.push(await ok(run([...words, ...identity])));
    }
    const [made = "", listed = "", , verified = ""] = texts;
    const name = /\d{8}T\d{6}Z\.tar\.gz\.age/.exec(made)?.[0] ?? "none";
    expect(made).toContain("is on hv1 and hv2");
    expect(listed).toContain(name);
    expect(await backupsAfterLoss()).toEqual(["kept", "kept"]);
    expect(verified).toContain(`the cluster lab with the CA ${ca}, made by the controller at`);
    for (const host of ["hv1", "hv2"]) {
      const path = `/var/lib/pulumi-microvm/backups/lab/${name}`;
      expect(await on(host, `head -c 21 ${path}; stat -c ' %a' ${path}`)).toBe(
        "age-encryption.org/v1 600",
      );
    }

    const old = "20200101T000000Z.tar.gz.age";
    const rename = (from: string, to: string) =>
      Promise.all(
        ["hv1", "hv2"].map((host) =>
          on(host, `cd /var/lib/pulumi-microvm/backups/lab && mv ${from} ${to}`),
        ),
      );
    await rename(name, old);
    const { code, text } = await program("status").finally(() => rename(old, name));
    expect(text).toMatch(/daily backup of the cluster is overdue.\n.* 2020-01-01/);
    expect(code).toBe(5);
  });

  test("no key of the cluster is anywhere outside of it", async () => {
    const secrets = await secretsOf("c1");
    const found = [
      await searchHost("hv1", secrets),
      await searchHost("hv2", secrets),
      await searchGuest("c1", secrets),
      await searchOperator(secrets),
    ];
    expect(found).toEqual(["", "", "", ""]);
    // The search works.
    expect(leaks(await on("c1", "cat /var/lib/k0s/pki/ca.key"), secrets)).toHaveLength(1);
    expect(await on("c1", "ls /var/lib/k0s/pulumi-microvm")).not.toContain("archiving");
  });

  soakTest("a controller makes one by its schedule, and the number is limited", async () => {
    await on("c1", "systemctl start k0s-backup.service");
    const names = async (): Promise<string[]> =>
      (await ok(program("backup", "list"))).match(/\d{8}T\d{6}Z/g) ?? [];
    const before = await names();
    expect(before).toHaveLength(2);
    await ok(program("backup"));
    const after = await names();
    // hv2 has the copies of those that were made on request.
    expect(after).toContain(before[1]);
    expect(await on("hv1", "ls /var/lib/pulumi-microvm/backups/lab | wc -l")).toBe("2");
  });

  test("a backup that is cut, or for another key, is refused before any change", async () => {
    const end = await journalEnd("c1");
    const whole = readFileSync(at(FILE));
    writeFileSync(at("cut.age"), whole.subarray(0, whole.length / 2));
    await execute("age-keygen", "-o", at(OTHER_KEY));
    expect(await program(...restoring("cut.age"))).toMatchObject({ code: 5 });
    const other = await program(...restoring(FILE, OTHER_KEY));
    expect(other.code).toBe(5);
    expect(other.text).toContain(`${at(FILE)} is not encrypted for the key in ${at(OTHER_KEY)}`);
    expect(await mutations("c1", end)).toEqual([]);
  });

  soakTest("data is lost, and the commands of the guide bring the cluster back", async () => {
    await kubectl("c1", "create configmap after --from-literal=a=b");
    for (const name of controllers) await wipeData(name);
    const [list = [], restore = [], join] = section("Restore the cluster");
    expect(join).toEqual(["pulumi-microvm", "up"]);
    // Without the cluster.
    await ok(run(list));
    expect(await failingUp()).toContain("no controller of the cluster answers");
    // The stack has no age key.
    await ok(run([...restore, "--identity", at(KEY), "--yes"]));
    await up();
    await awaitNodes("c1", workers);
    await expectMembers("c1", { controllers, workers, ca });
    const kept = await kubectl("c1", "get configmap before after --ignore-not-found -o name");
    expect(kept).toBe("configmap/before");
    const policy = "get pv data -o jsonpath={.spec.persistentVolumeReclaimPolicy}";
    expect(await kubectl("c1", policy)).toBe("Retain");
    await expectNoChanges();
  });

  test("disks and state are lost: nothing is founded, and a restore survives a kill", async () => {
    await kubectl("c1", "create configmap later --from-literal=a=b");
    for (const name of controllers) await loseDisk(hypervisorOf(name), name);
    await Promise.all(controllers.map(answers));
    expect(await failingUp()).toMatch(NO_DATA);
    rmSync(at(FILE));
    await ok(pulumi("stack", "rm", "--yes", "--force", "--preserve-config", STACK));
    const stated = { ...withBackups, "cluster.caFingerprint": ca };
    await followProcedure(operatorOf(site), [
      () => prepareStack(),
      () => ok(program("backup", "fetch", "-o", at(FILE))),
      async () => {
        await site.set(stated);
        await giveConsent();
        // With its preview, as a user runs it: a preview that fails records nothing in the state.
        expect(await failing(pulumi("up", "--yes", STACK))).toMatch(NO_DATA);
        expect(await on("c1", "ls /var/lib/k0s 2>/dev/null || true")).not.toContain("etcd");
      },
      async () => {
        const restore = ["pulumi-microvm", ...restoring()];
        for (const step of STEPS) await killed(restore, step);
      },
      () => ok(program(...restoring())),
      stated,
      withBackups,
    ]);
    await awaitNodes("c1", workers);
    await expectMembers("c1", { controllers, workers, ca });
    const kept = await kubectl("c1", "get configmap before later --ignore-not-found -o name");
    expect(kept).toBe("configmap/before");
    const policy = "get pv data -o jsonpath={.spec.persistentVolumeReclaimPolicy}";
    expect(await kubectl("c1", policy)).toBe("Retain");
  });

  soakTest("a backup is killed: the next one succeeds", () => cutBackup(kill));

  soakTest.each(sample("a restore", Object.entries(CUTS), 1))(
    "a backup and each step of a restore, when %s: the next one succeeds",
    async (_, cut) => {
      await cutBackup(cut);
      // With --force, since a restore that goes on ends with a cluster that works.
      const restore = ["pulumi-microvm", ...restoring(), "--force"];
      for (const step of STEPS) {
        await cutAt(restore, step, cut);
        // Each restore keeps the data from before, and the disk is small.
        for (const name of controllers) await on(name, "rm -rf /var/lib/k0s/left-*");
      }
      await ok(run(restore));
      await up();
      await awaitNodes("c1", workers);
      await expectMembers("c1", { controllers, workers, ca });
      await expectNoChanges();
    },
  );
}
