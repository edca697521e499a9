/**
 * A cluster of a controller and a worker is founded, and leaks no secret. The soak adds the guards
 * of its data: data of other clusters, a lost state, a destroy, the loss of all data, certificates
 * that expire, a full etcd, and a cluster that other tools have built.
 */
import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import { blocks, read } from "../../documents";
import { soakDescribe, soakTest } from "../../selection";
import {
  WORKER_ADDRESS,
  caFingerprint,
  clusterSite,
  each,
  expectMembers,
  expectNoTokens,
  foundings,
  kubectl,
  nodes,
  useCluster,
  awaitNodes,
} from "../cluster";
import { clusterBackups } from "./clusterBackups";
import { clusterSecrets, foundWatched } from "./clusterSecrets";
import { clusterTakeover } from "../clusterTakeover";
import { journalEnd, mutations } from "../journal";
import { Gate } from "../kill";
import {
  MAIN,
  STACK,
  STACK_NAME,
  bootId,
  destroy,
  expectNoChanges,
  failing,
  failingPreview,
  failingUp,
  giveConsent,
  ok,
  on,
  prepareStack,
  previewText,
  program,
  pulumi,
  removeClusterBackups,
  start,
  state,
  until,
  up,
} from "../lab";
import { SiteCopy } from "../site";

const site = new SiteCopy();
const SHAPE = { controllers: 1, workers: 1 };
const JOINED = clusterSite(SHAPE);
const PLAIN = clusterSite(SHAPE, { plain: ["w1"] });
const PKI = "/var/lib/k0s/pki";
let ca: string;
/** The site of the last `converge`. */
let current = JOINED;

useCluster(site);
beforeAll(async () => {
  await foundWatched(site);
  ca = await caFingerprint("c1");
});

async function converge(changes: Record<string, unknown>): Promise<void> {
  current = changes;
  await site.set(changes);
  await up();
}

const expectSame = (): Promise<void> =>
  expectMembers("c1", { controllers: ["c1"], workers: ["w1"], ca });

/** After an `up`, the cluster has the site's members. */
async function expectJoined(): Promise<void> {
  await converge(JOINED);
  await expectSame();
}

/** A run that fails has changed nothing of k0s in the guests. */
async function refused(): Promise<string> {
  const guests = ["c1", "w1"];
  const ends = await Promise.all(guests.map(journalEnd));
  const text = await failingUp();
  const lines = await Promise.all(guests.map((guest, at) => mutations(guest, ends[at] ?? "")));
  // The guest may have switched to its system with the unit k0s.
  expect(lines.flat().filter((line) => !line.startsWith("switching from"))).toEqual([]);
  await expectNoTokens("c1");
  return text;
}

const recordedCa = async (): Promise<unknown> =>
  (await state()).get("K0sCluster cluster")?.outputs?.["caFingerprint"];

test("the cluster was founded once, and the state has its CA", async () => {
  expect(await foundings("c1")).toBe(1);
  expect(await recordedCa()).toBe(ca);
  await expectSame();
});

soakTest(
  "restart: a worker and the controller restart in turn, with no edit and no up",
  async () => {
    const boots = () => Promise.all(["c1", "w1"].map(bootId));
    const before = await boots();
    await site.set({ ...current, "vms.w1.memory": "272MiB" });
    const gate = new Gate("hv1");
    await gate.install();
    await gate.stopAt(1, "restarting w1");
    const restart = start(["exec", process.execPath, MAIN, STACK, "restart", "w1", "c1", "--yes"]);
    try {
      expect(await gate.reached(restart)).toBe(true);
      await site.set(current);
      // Without a terminal, a question would be another error.
      expect((await program("up")).text).toMatch(
        /locked by restart w1 c1.*\n.*Nothing was changed/,
      );
      expect(await failingUp()).toContain("is locked by restart w1 c1");
      for (const command of ["destroy", "restart c1", "drain hv1", "undrain hv1"]) {
        expect(await failing(program(...command.split(" ")))).toContain(
          "is locked by restart w1 c1",
        );
      }
      expect(await kubectl("c1", "get node w1")).toContain("SchedulingDisabled");
    } finally {
      await gate.remove();
    }
    const text = await ok(restart.ended);
    expect(text).toContain("is drained, and restarts");
    expect(text).toMatch(/c1: has started[^]*w1: has started[^]*c1 and w1 run again/);
    expect((await boots()).filter((boot) => before.includes(boot))).toEqual([]);
    expect(await kubectl("c1", "get nodes -o jsonpath='{.items[*].spec.unschedulable}'")).toBe("");
    const report: unknown = JSON.parse((await program("preview", "--json")).stdout);
    // The refresh of the refused `up` has recorded the cordon. The restarts are no drift.
    const drift = [
      { resource: "K0sNode w1", path: "pending", observed: "" },
      { resource: "K0sNode w1", path: "status", observed: "ready" },
    ];
    expect(report).toMatchObject({ changes: [], drift });
  },
);

describe("its secrets", () => clusterSecrets(site));

soakDescribe("a member that wants to join", () => {
  /** Where a member has the cluster's CA. A worker has it only in its kubelet's kubeconfig. */
  const DATA = "/var/lib/k0s";
  const FILES = "pki/ca.crt kubelet.conf";

  /** The guest has the data of a cluster with another CA, as after the restore of an old image. */
  async function restoreForeignData(guest: string): Promise<string> {
    const certificate = await on(
      guest,
      `systemctl stop k0s; cd ${DATA}; tar -c -f /root/own.tar $(ls ${FILES} 2>/dev/null)
       openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes \
         -keyout /dev/null -out /root/foreign.crt -days 2 -subj /CN=kubernetes-ca 2>/dev/null
       ca=$(base64 -w 0 /root/foreign.crt)
       [ ! -e pki/ca.crt ] || cp /root/foreign.crt pki/ca.crt
       [ ! -e kubelet.conf ] || sed -i "s|\\(authority-data: \\).*|\\1$ca|" kubelet.conf
       systemctl start k0s; cat /root/foreign.crt`,
    );
    return new X509Certificate(certificate).fingerprint256;
  }

  const restoreOwnData = (guest: string): Promise<string> =>
    on(guest, `systemctl stop k0s; tar -x -f /root/own.tar -C ${DATA}; systemctl start k0s`);

  // tests/unit/remedies/refusals.test.ts has both roles in each run.
  test("a worker with the data of another CA is refused, and its data stays", async () => {
    const keptData = "ls -d /var/lib/k0s/left-* 2>/dev/null || true";
    const kept = await on("w1", keptData);
    const foreign = await restoreForeignData("w1");
    await until("w1 is not Ready", 90, async () =>
      (await nodes("c1"))["w1"] === "True" ? undefined : true,
    );
    const text = await refused();
    expect(text).toContain(`w1 has data of a cluster with the CA ${foreign}, not ${ca} of lab`);
    expect(
      await on("w1", `base64 -w 0 /root/foreign.crt | grep -c -f - ${DATA}/kubelet.conf`),
    ).toBe("1");
    expect(await on("w1", keptData)).toBe(kept);
    await restoreOwnData("w1");
    await awaitNodes("c1", ["w1"]);
  });

  test("the only controller has the data of another CA: no run changes anything", async () => {
    const foreign = await restoreForeignData("c1");
    const end = await journalEnd("c1");
    const refusal = `c1 has data of a cluster with the CA ${foreign}, not ${ca} of lab`;
    expect(await failingPreview()).toContain(refusal);
    expect(await failingUp()).toContain(refusal);
    expect(await mutations("c1", end)).toEqual([]);
    expect(await caFingerprint("c1")).toBe(foreign);
    await restoreOwnData("c1");
    await awaitNodes("c1", ["w1"]);
  });

  const STRANGER = { apiVersion: "v1", kind: "Node", metadata: { name: "stranger" } };

  test("an address that another member has is refused in the preview", async () => {
    await converge(PLAIN);
    const addresses = [{ type: "InternalIP", address: WORKER_ADDRESS(1) }];
    await on("c1", `echo '${JSON.stringify(STRANGER)}' | k0s kubectl create -f -`);
    const status = JSON.stringify({ status: { addresses } });
    await kubectl("c1", `patch node stranger --subresource=status --type=merge -p '${status}'`);
    await site.set(JOINED);
    const words = `w1: its address ${WORKER_ADDRESS(1)} is already used by stranger in the cluster`;
    expect(await failingPreview()).toContain(words);
    expect(await refused()).toContain(words);
    await kubectl("c1", "delete node stranger");
    await expectJoined();
  });
});

const status = async (): Promise<string> => (await program("status")).stdout;

describe("what happens in a year", () => {
  test("each certificate of a controller is still valid in 400 days", async () => {
    const check = `openssl x509 -noout -checkend ${400 * 24 * 3600} -in`;
    const valid = await on("c1", `find ${PKI} -name '*.crt' -print -exec ${check} {} ';'`);
    expect(valid).toContain("etcd/peer.crt\nCertificate will not expire");
    expect(valid).not.toContain("Certificate will expire");
  });

  soakTest("certificates that expire soon are shown, until the restart of the VM", async () => {
    const words = /c1: its certificates of k0s expire on \d{4}-\d\d-\d\d/;
    // For the same names, by the cluster's CA.
    await on(
      "c1",
      `cd ${PKI} && copy="-copy_extensions copy" &&
       openssl x509 -in server.crt -x509toreq $copy -signkey server.key |
       openssl x509 -req -CA ca.crt -CAkey ca.key -days 30 $copy -out /run/new.crt &&
       cat /run/new.crt >server.crt`,
    );
    expect(await previewText()).toMatch(words);
    expect(await status()).toMatch(words);
    await ok(program("restart", "c1", "--yes"));
    expect(await previewText()).not.toMatch(words);
    await expectNoChanges();
    await expectSame();
  });

  soakTest("an expired identity is made anew through the guest", async () => {
    const kubeconfig = async () =>
      (await state()).get("K0sCluster cluster")?.outputs?.["kubeconfig"];
    const before = await kubeconfig();
    const groups = "--groups system:masters --certificate-expires-after 1s";
    await on("c1", `rm ${PKI}/pulumi-microvm.*; k0s kubeconfig create pulumi-microvm ${groups}`);
    const expired = `! openssl x509 -noout -checkend 0 -in ${PKI}/pulumi-microvm.crt`;
    await until("the identity to expire", 30, () => on("c1", expired));
    expect((await pulumi("preview", STACK)).text).toContain("its identity has expired");
    await up();
    await on(
      "c1",
      `openssl x509 -noout -checkend ${300 * 24 * 3600} -in ${PKI}/pulumi-microvm.crt`,
    );
    await expectNoChanges();
    expect(await kubeconfig()).not.toEqual(before);
  });

  const guide = read(join("docs", "recovery.md"));
  const [compact = "", disarm = ""] = blocks(guide, "sh");
  const functions = compact.slice(0, compact.indexOf("revision="));
  const create = "k0s kubectl create configmap written --namespace=default";

  soakTest("a full etcd is shown, and the commands of the guide repair it", async () => {
    const ask = `${functions}\netcd maintenance/status '{}'`;
    const member = /"member_id":"(\d+)"/.exec(await on("c1", ask))?.[1] ?? "";
    const alarm = { action: "ACTIVATE", memberID: member, alarm: "NOSPACE" };
    await on("c1", `${functions}\netcd maintenance/alarm '${JSON.stringify(alarm)}'`);
    await expect(on("c1", create)).rejects.toThrow("database space exceeded");
    const words = "etcd of lab has the alarm NOSPACE";
    expect((await pulumi("preview", STACK)).text).toContain(words);
    expect(await status()).toContain(words);

    expect(await on("c1", `${compact}\n${disarm}`)).toMatch(/"dbSize":"\d+"\n"dbSizeInUse":"\d+"/);
    await on("c1", create);
    expect(await previewText()).not.toContain(words);
    await expectNoChanges();
    const metrics = await kubectl("c1", "get --raw /metrics");
    expect(metrics).toMatch(/^apiserver_resource_objects\{/m);
  });
});

soakDescribe("a cluster that is not in the state", () => {
  const boots = (): Promise<string[]> => Promise.all(["c1", "w1"].map(bootId));

  async function loseState(): Promise<void> {
    await ok(pulumi("stack", "rm", "--yes", "--force", "--preserve-config", STACK));
    await prepareStack();
    await giveConsent();
  }

  test("a lost state is made anew, and nothing restarts", async () => {
    const before = await boots();
    await loseState();
    const first = await previewText();
    expect(first).toContain("to create");
    expect(first).toContain("An up takes them over with their disks");
    expect(first).not.toMatch(/(c1|w1): (re)?starts/);
    // The next test needs the disks after a destroy.
    await converge({ ...current, ...each(["c1", "w1"], "volumes.var.onDelete", "retain") });
    await expectNoChanges();
    expect(await boots()).toEqual(before);
    await expectSame();
  });

  test("after a destroy, the kept disks bring the same cluster back", async () => {
    await destroy();
    await converge(JOINED);
    expect(await recordedCa()).toBe(ca);
    await awaitNodes("c1", ["w1"]);
    await expectSame();
  });

  test("one that no stack has recorded is refused, until its CA is stated", async () => {
    const before = await boots();
    const owner = "configmap pulumi-microvm -n kube-system";
    await loseState();
    await kubectl("c1", `delete ${owner}`);
    await on("c1", "rm /var/lib/k0s/pulumi-microvm/cluster.json");
    await on("hv1", "rm -f /var/lib/pulumi-microvm/clusters/lab.json");
    expect(await refused()).toContain(`set cluster.caFingerprint: ${ca}`);
    await converge({ ...JOINED, "cluster.caFingerprint": ca });
    expect(await recordedCa()).toBe(ca);
    expect(await kubectl("c1", `get ${owner} -o jsonpath={.data.stack}`)).toBe(STACK_NAME);
    expect(await boots()).toEqual(before);
  });
});

soakDescribe("a cluster that other tools have built", () => {
  // Earlier tests have switched the members live.
  beforeAll(() =>
    destroy()
      .then(removeClusterBackups)
      .then(() => converge(JOINED)),
  );
  clusterTakeover(site);
});

const LAST = { controllers: 3, workers: 2 };
soakDescribe("backups of the cluster that was taken over", () => clusterBackups(site, LAST));

soakTest("one up moves a controller and a worker, which stay the same members", async () => {
  const moved = ["c1", "w1"];
  const own = "cat /var/written /etc/ssh/ssh_host_ed25519_key.pub /sys/class/net/host0/address";
  const identities = async () => [
    ...(await Promise.all(moved.map((vm) => on(vm, own)))),
    await kubectl("c1", "get node w1 -o jsonpath={.metadata.uid}"),
  ];
  for (const vm of moved) await on(vm, "echo precious >/var/written");
  const before = await identities();
  const arrived = { ...clusterSite(LAST), ...each(moved, "hypervisor", "hv2") };
  await site.set({ ...arrived, ...each(moved, "movedFrom", "hv1") });
  const text = await ok(pulumi("up", "--yes", STACK));
  expect(text).toMatch(/w1: moves from hv1 to hv2: it is down while \d+MiB are .*drained first/);
  expect(await identities()).toEqual(before);
  expect(await on("hv2", "systemctl is-active microvm@c1 microvm@w1")).toBe("active\nactive");
  await site.set(arrived);
  await expectNoChanges();
});
