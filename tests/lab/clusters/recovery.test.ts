/**
 * The procedures of docs/recovery.md that end, restore or take back a cluster. Each is followed
 * word for word, to an empty preview. The tests continue from each other, on one cluster: at first
 * the controller c2 on hv2, and the worker w1 on hv1.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { blocks, read } from "../../documents";
import { followProcedure, followRemedy } from "../../remedies/follow";
import type { Operator, Step } from "../../remedies/follow";
import { soakDescribe } from "../../selection";
import {
  CONTROLLER_ADDRESS,
  NO_CLUSTER,
  NO_DATA,
  awaitNodes,
  caFingerprint,
  clusterSite,
  etcdMemberObjects,
  expectMembers,
  kubectl,
  useCluster,
} from "../cluster";
import {
  STACK,
  cancel,
  destroy,
  execute,
  expectNoChanges,
  failing,
  failingPreview,
  failingUp,
  giveConsent,
  lab,
  link,
  ok,
  on,
  program,
  pulumi,
  removeClusterBackups,
  up,
} from "../lab";
import type { Ended } from "../lab";
import type { Changes } from "../operator";
import { SiteCopy } from "../site";

const site = new SiteCopy(true);
/** Has the key and the backup. */
let directory: string;
let recipient: string;
const key = (): string => join(directory, "backup-key.txt");
const backup = (): string => join(directory, "cluster.tar.gz.age");

/** These controllers and w1. Of several controllers, the first one is the endpoint. */
function cluster(...controllers: number[]): Changes {
  const [first = 0] = controllers;
  const without = [1, 2].filter((one) => !controllers.includes(one)).map((one) => `c${one}`);
  return {
    ...clusterSite({ controllers: 2, workers: 1 }, { without }),
    "cluster.api": controllers.length > 1 ? { endpoint: CONTROLLER_ADDRESS(first) } : undefined,
    "cluster.backup": { recipients: [recipient] },
  };
}

/** c2 and w1 without their roles. */
const PLAIN = {
  ...clusterSite({ controllers: 2, workers: 1 }, { plain: ["c2", "w1"], without: ["c1"] }),
  ...NO_CLUSTER,
};
const FORGOTTEN = { "hypervisors.hv2.forget": true };
const IN_MAINTENANCE = { "hypervisors.hv2.maintenance": true };
/** The members have these texts until the cluster ends. Their removal restarts the VMs. */
const FIRST_BOOT = { "vms.c2.restart": "first", "vms.w1.restart": "first" };
const NEXT_VERSION = { "cluster.k0sVersion": "1.37" };

/** With its preview, as a user runs it: a preview that fails records nothing in the state. */
async function upWith(changes: Changes): Promise<Ended> {
  await site.set(changes);
  return pulumi("up", "--yes", STACK);
}

const operator: Operator<Changes> = {
  refusal: (changes) => site.set(changes).then(failingPreview),
  up: (changes) => ok(upWith(changes)),
  expectEmptyPreview: (changes) => site.set(changes).then(expectNoChanges),
};

const restoring = (): Promise<Ended> => program("restore", backup(), "--identity", key(), "--yes");
const restore = (): Promise<string> => ok(restoring());

/** For the refusals of `restore`, which reads the state and not the site. */
const restorer: Operator<Changes> = { ...operator, refusal: () => failing(restoring()) };

/** An `up` of which the page or the remedy says that it fails. */
const upThatFails = (changes: Changes, reason: RegExp) => async (): Promise<void> =>
  expect(await failing(upWith(changes))).toMatch(reason);

async function fetchBackup(): Promise<void> {
  rmSync(backup(), { force: true });
  await ok(program("backup", "fetch", "-o", backup()));
}

/** Makes and fetches a backup that has a ConfigMap with this name. */
async function backUp(controller: string, mark: string): Promise<void> {
  await kubectl(controller, `create configmap ${mark}`);
  await ok(program("backup"));
  await fetchBackup();
}

async function fingerprintOfBackup(): Promise<string> {
  const text = await ok(program("backup", "verify", backup(), "--identity", key()));
  return /with the CA ([\dA-F:]+)/.exec(text)?.[1] ?? "";
}

/** The cluster of the backup has these controllers, and the ConfigMap of `backUp`. */
async function expectRestored(controllers: [string, ...string[]], mark: string): Promise<void> {
  const [by] = controllers;
  await awaitNodes(by, ["w1"]);
  await expectMembers(by, { controllers, workers: ["w1"], ca: await fingerprintOfBackup() });
  await kubectl(by, `get configmap ${mark}`);
}

async function expectVersion(minor: string, members: readonly string[]): Promise<void> {
  for (const member of members) {
    const command = await on(member, "systemctl show --property=ExecStart --value k0s");
    expect(command).toContain(`-k0s-${minor}.`);
  }
}

const onBoth = (command: string) => Promise.all(["c2", "w1"].map((vm) => on(vm, command)));

/** Steps 1 to 3 of "End the cluster and keep the VMs". */
function ending(): Step<Changes>[] {
  const moveData = () => onBoth("mv /var/lib/k0s /var/lib/k0s-old");
  return [{ ...PLAIN, ...FIRST_BOOT }, PLAIN, moveData];
}

/** Steps 2 to 4 of "If the state is lost too". */
const restoringWith = (ca: string, changes: Changes): Step<Changes>[] => [
  upThatFails({ ...changes, "cluster.caFingerprint": ca }, NO_DATA),
  restore,
  { ...changes, "cluster.caFingerprint": ca },
  changes,
];

soakDescribe("recovery", () => {
  useCluster(site);
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-canary-"));
    await ok(lab(["exec", "age-keygen", "-o", key()]));
    recipient = (await execute("age-keygen", "-y", key())).trim();
    await removeClusterBackups();
    await site.set({ ...cluster(2), ...FIRST_BOOT });
    await up();
  });
  afterAll(() => rmSync(directory, { recursive: true }));

  describe("with one controller", () => {
    test("after a whole upgrade, its backup brings the previous version back", async () => {
      const current = { ...cluster(2), ...FIRST_BOOT };
      const ca = await caFingerprint("c2");
      await kubectl("c2", "create configmap before-upgrade");
      await operator.up({ ...current, ...NEXT_VERSION });
      await followRemedy(operator, {
        refused: current,
        says: ["would go back from k0s 1.37", "recovery.md#back-to-the-previous-minor-version"],
        steps: [fetchBackup, ...ending(), ...restoringWith(ca, cluster(2))],
      });
      await expectRestored(["c2"], "before-upgrade");
      await expectVersion("1.36", ["c2", "w1"]);
      await onBoth("rm -r /var/lib/k0s-old");
    });
  });

  describe("without hv2", () => {
    const both = (): Changes => ({ ...cluster(1, 2), ...FORGOTTEN, "vms.c2.hypervisor": "hv1" });

    // The stack takes over what it has left on hv2, so that the last destroy removes it.
    afterAll(async () => {
      await cancel().then(destroy);
      await link("up");
      await site.set(PLAIN);
      await giveConsent();
      await up();
    });

    test("the hypervisor of the only controller is gone", async () => {
      await backUp("c2", "before-gone");
      await operator.up({ ...cluster(2), ...IN_MAINTENANCE });
      await on("hv2", "systemctl stop microvm@c2");
      await link("down");
      expect(await failing(restoring())).toContain("If it is gone, set forget: true for it");
      // Only a run without a preview records a site that has no controller left.
      await site.set({ ...cluster(2), ...FORGOTTEN });
      expect(await failingUp()).toMatch(/must have a controller .* recover/);
      const replaced = { ...cluster(1, 2), ...FORGOTTEN };
      await followRemedy(restorer, {
        refused: {},
        says: ["the site has no other controller", "Add a controller on another hypervisor"],
        steps: [upThatFails(replaced, NO_DATA), restore, replaced, { ...cluster(1), ...FORGOTTEN }],
      });
      await expectRestored(["c1"], "before-gone");
    });

    test("a controller with the alarm CORRUPT leaves, and joins again", async () => {
      await operator.up(both());
      const [compact = "", disarm = ""] = blocks(read(join("docs", "recovery.md")), "sh");
      const functions = compact.slice(0, compact.indexOf("revision="));
      const idOf = async (): Promise<string> => (await etcdMemberObjects("c1"))["c2"]?.id ?? "";
      const setAside = (): Promise<string> =>
        on("c2", "find /var/lib/k0s -maxdepth 1 -name 'left-*'");
      const [id, kept] = [await idOf(), await setAside()];
      const alarm = { action: "ACTIVATE", memberID: String(BigInt(`0x${id}`)), alarm: "CORRUPT" };
      await on("c1", `${functions}\netcd maintenance/alarm '${JSON.stringify(alarm)}'`);
      await expect(kubectl("c1", "create configmap written")).rejects.toThrow("corrupt cluster");
      expect((await pulumi("preview", STACK)).text).toContain("recovery.md#the-alarm-corrupt");
      await followProcedure(operator, [
        () => on("c1", `k0s etcd leave --peer-address ${CONTROLLER_ADDRESS(2)}`),
        () => on("c1", `${functions}\n${disarm.replace("NOSPACE", "CORRUPT")}`),
        both(),
      ]);
      await expectRestored(["c1", "c2"], "before-gone");
      expect(await idOf()).not.toBe(id);
      expect(await setAside()).not.toBe(kept);
    });
  });
});
