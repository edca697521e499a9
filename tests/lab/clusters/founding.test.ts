/** A cluster comes into being once, comes back by itself, and ends: K0sCluster in the lab. */
import { ADMIN_ACCOUNT } from "../../../src/clients/k0s/adminAccount";
import { buildPreview } from "../../../src/commands/plan/build";
import { soakTest } from "../../selection";
import {
  awaitK0sStatus,
  caFingerprint,
  clusterSite,
  etcdMembers,
  foundings,
  programsOfGuests,
  useCluster,
  wipeData,
} from "../cluster";
import {
  STACK,
  destroy,
  execute,
  expectNoChanges,
  failingUp,
  lab,
  ok,
  on,
  previewText,
  pulumi,
  state,
  until,
  up,
} from "../lab";
import { SiteCopy } from "../site";
import { recorded } from "../previewRecording";

const site = new SiteCopy();
const ONE = clusterSite({ controllers: 1, workers: 0 });

useCluster(site);
beforeAll(() => site.set(ONE));

const kubeconfigOutput = async (): Promise<string> =>
  (await execute("pulumi", "stack", "output", "kubeconfig", "--show-secrets", STACK)).trimEnd();

async function recordedCa(): Promise<unknown> {
  return (await state()).get("K0sCluster cluster")?.outputs?.["caFingerprint"];
}

soakTest("a preview of a new cluster states its steps, to people and to programs", async () => {
  const recording = await recorded();
  expect(recording).toMatchObject({ exitCode: 0 });
  const step = "c1 creates the cluster: healthy controllers 0 -> 1 of 1, quorum 0 -> 1";
  expect(await previewText()).toContain(`1. ${step}`);
  expect(buildPreview(recording, "key").model.cluster).toMatchObject({
    name: "lab",
    steps: [{ action: "found", names: ["c1"], text: step }],
  });
});

soakTest("founds from nothing, and a second up is empty", async () => {
  await up();
  expect(await recordedCa()).toBe(await caFingerprint("c1"));
  expect(await etcdMembers("c1")).toEqual({ c1: "https://198.18.0.51:2380" });
  expect(await foundings("c1")).toBe(1);
  expect(await on("hv1", "cat /var/lib/pulumi-microvm/clusters/lab.json")).toContain(
    '"founder":"c1"',
  );
  await expectNoChanges();
});

soakTest("the kubeconfig is a secret that reaches the API", async () => {
  const kubeconfig = await kubeconfigOutput();
  await ok(lab(["ssh", "c1", "umask 077; cat >/root/kubeconfig"], kubeconfig));
  expect(await on("c1", "k0s kubectl --kubeconfig /root/kubeconfig auth can-i '*' '*'")).toBe(
    "yes",
  );
  const { stdout } = await pulumi("stack", "export", STACK);
  const key = /token: (\S+)/.exec(kubeconfig)?.[1] ?? "";
  expect(key).toMatch(/^[\w.-]{100,}$/);
  expect(stdout).not.toContain(key);
  const logged = await on("c1", "journalctl -q -o cat; ps -eo args");
  expect(logged).not.toContain(key);
});

soakTest("a kubeconfig ends with its binding, and up makes another one", async () => {
  const nodes = "k0s kubectl --kubeconfig /root/kubeconfig get nodes";
  await on("c1", `k0s kubectl delete clusterrolebinding ${ADMIN_ACCOUNT}`);
  await until("Kubernetes has deleted its account", 120, async () => {
    await expect(on("c1", nodes)).rejects.toThrow(/must be logged in/);
    return true;
  });
  await up();
  await expect(on("c1", nodes)).rejects.toThrow(/must be logged in/);
  await ok(lab(["ssh", "c1", "cat >/root/kubeconfig"], await kubeconfigOutput()));
  await on("c1", nodes);
});

soakTest("the founder comes back after a restart, and nothing is to do", async () => {
  const [before, kubeconfig] = [await caFingerprint("c1"), await kubeconfigOutput()];
  expect(await programsOfGuests("hv1")).not.toEqual([]);
  await on("hv1", "systemctl stop microvm@c1");
  expect(await programsOfGuests("hv1")).toEqual([]);
  await on("hv1", "systemctl start microvm@c1");
  await awaitK0sStatus("c1");
  expect(await caFingerprint("c1")).toBe(before);
  await up("--refresh");
  expect(await kubeconfigOutput()).toBe(kubeconfig);
});

describe("a founded cluster that ends", () => {
  soakTest("a destroy stops k0s, and the kept disk brings the cluster back", async () => {
    const before = await caFingerprint("c1");
    await site.set({ ...ONE, "vms.c1.volumes.var.onDelete": "retain" });
    await up();
    await destroy();
    expect(await previewText()).toContain("1. c1 resumes the previous cluster with its data");
    await up();
    expect(await caFingerprint("c1")).toBe(before);
    expect(await recordedCa()).toBe(before);
    expect(await on("c1", "journalctl -q -b -u k0s -o cat")).toContain(
      "k0s does not start: it was stopped: the cluster was destroyed",
    );
    expect(await on("c1", "timeout -s KILL 5 k0s status")).toContain("Role: controller");
    await expectNoChanges();
  });

  soakTest("a wiped disk founds nothing, neither by its unit nor by an up", async () => {
    const before = await recordedCa();
    await wipeData("c1");
    await on("c1", "systemctl restart k0s");
    await until("the unit to be skipped", 60, async () =>
      (await on("c1", "systemctl is-active k0s || true")) === "inactive" ? true : undefined,
    );
    expect(await on("c1", "ls -A /var/lib/k0s")).toBe("");
    await site.set({ ...ONE, "cluster.maxUnavailable": 2 });
    expect(await failingUp()).toContain(
      `no controller has data of the cluster with the CA ${String(before)}`,
    );
    expect(await on("c1", "ls -A /var/lib/k0s")).toBe("");
  });
});
