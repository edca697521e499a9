/** A worker, and a controller with a worker. */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { z } from "zod";
import { dummyJoinToken } from "../../../../src/clients/k0s/joinToken";
import { waitFor } from "../../../support/progress";
import { imageOf } from "../../realK0s/images";
import { holds, matches, same, type Report } from "../report";
import {
  json,
  kubectl,
  output,
  parseKubeconfig,
  ready,
  refusal,
  startController,
  token,
  tokenIdOf,
  type Cluster,
} from "./cluster";
import { expectBlockedDns, expectSingleDns } from "./dns";
import type { Machine } from "./machine";

const node = z.object({
  metadata: z.object({ labels: z.record(z.string(), z.string()) }),
  spec: z.object({ taints: z.array(z.object({ key: z.string() })).optional() }),
  status: z.object({
    conditions: z.array(z.object({ type: z.string(), status: z.string() })).optional(),
    addresses: z.array(z.object({ type: z.string(), address: z.string() })),
  }),
});

const DNS_ON_W1 = ["--selector=k8s-app=kube-dns", "--field-selector=spec.nodeName=w1"];

/** Returns why the node is not in this state. */
async function nodeIs(k1: Machine, name: string, expected: string): Promise<string | undefined> {
  const answer = await k1.k0s("kubectl", "get", "node", name, "-o", "json");
  if (answer.code !== 0) return answer.stderr.trim();
  const { conditions } = node.parse(JSON.parse(answer.stdout)).status;
  const state = conditions?.find(({ type }) => type === "Ready")?.status ?? "none";
  return state === expected ? undefined : `Ready is ${state}`;
}

function start(w1: Machine): void {
  w1.start(
    "worker",
    `--token-file=${w1.directory}/token`,
    "--labels=zone=a",
    "--taints=x=y:NoSchedule",
  );
}

/** Each part continues with the worker and the cluster of the previous one. */
export async function checkWorker(report: Report, cluster: Cluster, w1: Machine): Promise<void> {
  await checkJoinedWorker(report, cluster, w1);
  await checkPodsAndControllers(report, cluster, w1);
  await checkRestartsOfWorker(report, cluster, w1);
}

async function checkJoinedWorker(
  report: Report,
  { k1, limits }: Cluster,
  w1: Machine,
): Promise<void> {
  await report.step("a worker joins with a token, and its node gets Ready", async () => {
    const text = await token(k1, "worker");
    w1.write("token", text);
    start(w1);
    await waitFor("w1 to be Ready", limits.node, () => {
      if (!w1.isRunning) throw new Error(w1.log.slice(-1500));
      return nodeIs(k1, "w1", "True");
    });
    output(await k1.k0s("token", "invalidate", tokenIdOf(text)));
  });
  await report.check("its labels, taints and address are those of its start", async () => {
    const object = node.parse(await json(k1, "get", "node", "w1"));
    same(object.metadata.labels["zone"], "a");
    holds(object.spec.taints?.some(({ key }) => key === "x") === true, "the taint x");
    const address = object.status.addresses.find(({ type }) => type === "InternalIP");
    same(address?.address, w1.address);
  });
  await report.check("it keeps the kubeconfig by which it resumes", () => {
    holds(existsSync(join(w1.data, "kubelet.conf")), "kubelet.conf");
  });
  await report.check("its data has the CA of its token only in that kubeconfig", () => {
    const { clusters } = parseKubeconfig(readFileSync(join(w1.data, "kubelet.conf"), "utf8"));
    const ca = readFileSync(join(k1.data, "pki", "ca.crt")).toString("base64");
    same(clusters[0]?.cluster["certificate-authority-data"], ca, "CA");
    holds(!existsSync(join(w1.data, "pki", "ca.crt")), "no pki/ca.crt");
    return Promise.resolve();
  });
  // Before any other `status`, because k0s keeps its client once it has one.
  await report.check("the first status blocks without the kubelet's credentials", async () => {
    await w1.run(["mv", "/run/k0s/nllb/kubeconfig.yaml", "/run/k0s/nllb/away"]);
    // k0s does not end at the first SIGTERM.
    const answer = await w1.run(["timeout", "-s", "KILL", "3", w1.binary, "status"]);
    same(answer.code, 137, "exit code of timeout");
    await w1.run(["mv", "/run/k0s/nllb/away", "/run/k0s/nllb/kubeconfig.yaml"]);
  });
  await report.check("status of a worker", async () => {
    const text = output(await w1.k0s("status", "-o", "json"));
    const status = z
      .object({
        Role: z.literal("worker"),
        Workloads: z.literal(true),
        ClusterConfig: z.null(),
        WorkerToAPIConnectionStatus: z.object({ Success: z.literal(true) }),
      })
      .safeParse(JSON.parse(text));
    holds(status.success, `a worker's status: ${text}`);
  });
  await report.check("its kubelet serves API servers, for port-forward", async () => {
    await waitFor("the kubelet's port", limits.node, async () => {
      const answer = await k1.run(["bash", "-c", `: </dev/tcp/${w1.address}/10250`]);
      return answer.code === 0 ? undefined : answer.stderr;
    });
  });
}

async function checkPodsAndControllers(
  report: Report,
  { k1, k2, limits }: Cluster,
  w1: Machine,
): Promise<void> {
  await report.check("a pod on it runs, is evicted, and is gone", async () => {
    await kubectl(k1, "taint", "node", "w1", "x-");
    await waitFor("the default service account", limits.node, async () => {
      const answer = await k1.k0s("kubectl", "get", "serviceaccount", "default");
      return answer.code === 0 ? undefined : answer.stderr;
    });
    await kubectl(k1, "create", "deployment", "app", `--image=${imageOf("app")}`);
    await kubectl(k1, "wait", "--for=condition=Available", "deployment/app", "--timeout=60s");
    await kubectl(k1, "create", "pdb", "app", "--selector=app=app", "--min-available=1");
    await kubectl(
      k1,
      "wait",
      "pdb/app",
      "--for=jsonpath={.status.currentHealthy}=1",
      "--timeout=60s",
    );
    const drain = ["kubectl", "drain", "w1", "--timeout=3s"];
    matches(refusal(await k1.k0s(...drain)), /disruption budget/);
    await kubectl(k1, "delete", "pdb", "app");
    await kubectl(k1, "drain", "w1", "--timeout=60s");
    await kubectl(k1, "uncordon", "w1");
  });
  await report.check("with one node, CoreDNS has one replica and no budget", () =>
    expectSingleDns(k1),
  );
  await report.check("it survives the loss of the controller by which it joined", async () => {
    await k1.stop(limits.stop);
    const restart = async (change: () => void): Promise<void> => {
      await w1.stop(limits.stop);
      change();
      start(w1);
      await waitFor("w1 to reach an API server", limits.node, async () => {
        if (!w1.isRunning) throw new Error(w1.log.slice(-1500));
        const answer = await w1.run(["timeout", "-s", "KILL", "10", w1.binary, "status"]);
        return answer.stdout.includes("probing successful: true") ? undefined : answer.stderr;
      });
    };
    await restart(() => undefined);
    // As after a restore on another machine: only its kubeconfig names an API server that answers.
    await restart(() => {
      rmSync(join(w1.data, "worker-profile.yaml"));
      const kubelet = join(w1.data, "kubelet.conf");
      const server = `server: https://${k2.address}:6443`;
      writeFileSync(kubelet, readFileSync(kubelet, "utf8").replace(/server: .*/, server));
    });
    await kubectl(k2, "annotate", "node", "w1", "seen=yes");
    startController(k1, "--enable-worker", "--no-taints");
    await ready(k1, limits.ready);
  });
  await report.check(
    "a controller with a worker has a node of its role, without taint",
    async () => {
      await waitFor("k1 to be Ready", limits.node, () => nodeIs(k1, "k1", "True"));
      const object = node.parse(await json(k1, "get", "node", "k1"));
      same(object.metadata.labels["node.k0sproject.io/role"], "control-plane");
      // Kubernetes removes this one shortly after the node is Ready.
      const taints = object.spec.taints?.filter(({ key }) => !key.endsWith("/not-ready"));
      same(taints ?? [], [], "taints");
      matches(output(await k1.k0s("status")), /^Role: controller\nWorkloads: true$/m);
    },
  );
  await report.check("with two nodes, CoreDNS has two and a budget, despite a taint", async () => {
    await kubectl(k1, "taint", "node", "w1", "x=y:NoSchedule");
    // The pods from before the taint would stay on w1.
    await kubectl(k1, "delete", "pods", "--namespace=kube-system", ...DNS_ON_W1);
    await expectBlockedDns(k1, limits.node);
  });
}

async function checkRestartsOfWorker(
  report: Report,
  { k1, limits }: Cluster,
  w1: Machine,
): Promise<void> {
  for (const [what, text] of [
    ["the provider's dummy as its token", dummyJoinToken("worker")],
    ["an empty token file", ""],
  ] as const) {
    await report.check(`it restarts with ${what}`, async () => {
      await w1.stop(limits.stop);
      w1.write("token", text);
      start(w1);
      await waitFor("w1 to answer", limits.node, async () => {
        const answer = await w1.k0s("status");
        return answer.code === 0 ? undefined : answer.stderr;
      });
    });
  }
  await report.check("its node is deleted, and returns with the next start only", async () => {
    await kubectl(k1, "delete", "node", "w1");
    const end = Date.now() + limits.removed * 1000;
    while (Date.now() < end) {
      matches(refusal(await k1.k0s("kubectl", "get", "node", "w1")), /not found/);
      await pause(1000);
    }
    await w1.stop(limits.stop);
    start(w1);
    await waitFor("w1 to be Ready", limits.node, () => nodeIs(k1, "w1", "True"));
    await w1.stop(limits.stop);
  });
  // Only the stand-in can pretend another version.
  if (w1.isReal) return;
  await report.check("a worker of another minor version finds no configuration", async () => {
    const older = ["env", "LAB_K0S_VERSION=v1.35.5+k0s.0", w1.binary, "worker"];
    const answer = await w1.run(["timeout", "-s", "KILL", "2", ...older]);
    matches(answer.stderr, /worker-config-default-1\.35\\?" is forbidden/);
  });
}
