/**
 * A stack with only add-ons. The program, the resources, the API and Helm are real. Nothing runs
 * pods: workloads, the node and Ceph only report that they are ready.
 */
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { z } from "zod";
import { run } from "../../../dev/support/command";
import { freePorts } from "../../../dev/lab/machines/freePorts";
import { addOnDirectory } from "../../../dev/lab/kubernetes/ensure";
import { errorText } from "../../../src/base/errors";
import { HostPool } from "../../../src/provider/lifecycle/pool";
import type { Context } from "../../../src/provider/lifecycle/resource";
import type { Operator } from "../../remedies/follow";
import { Stack } from "../../scripts/stack";
import { startCluster } from "../cluster";
import type { Cluster } from "../cluster";
import { programOf } from "../gitops/program";

/** The key `gitops`. */
export type Site = Record<string, unknown>;
export type Harness = Awaited<ReturnType<typeof startHarness>>;

/** Its `warnings` also have the explanations of a preview. */
class TalkingStack extends Stack {
  protected override context(pool: HostPool, key: string): Context {
    const context = super.context(pool, key);
    return {
      ...context,
      log: { ...context.log, info: (_, text) => void this.warnings.push(text) },
    };
  }
}

export async function startHarness() {
  const home = fs.mkdtempSync(join(tmpdir(), "pulumi-microvm-add-ons-"));
  const cluster = await startCluster();
  process.env["PATH"] = [dirname(cluster.helm), process.env["PATH"]].join(delimiter);
  const write = (path: string, text: string): void => {
    fs.mkdirSync(dirname(join(home, path)), { recursive: true });
    fs.writeFileSync(join(home, path), text, { mode: 0o600 });
  };
  write("kubeconfig", cluster.kubeconfig);
  const env = { PATH: process.env["PATH"], HOME: home, KUBECONFIG: join(home, "kubeconfig") };
  const sh = (script: string): Promise<string> => run(["bash", "-ec", script], { cwd: home, env });
  jest.spyOn(HostPool.prototype, "cluster").mockReturnValue(cluster.access);
  const status = { conditions: [{ type: "Ready", status: "True" }] };
  await cluster.request("POST", "/api/v1/nodes", { metadata: { name: "kw1" }, status });
  const ending = new AbortController();
  const reporting = (async () => {
    while (!ending.signal.aborted) {
      await reportReady(cluster);
      await sleep(1000);
    }
  })();

  const stack = new TalkingStack("prod", () => ({ hosts: "{}", helm: cluster.helm }), 300);
  /** Only the seeds. Gitea's namespace is created by Helm. */
  const program = async (site: Site) => {
    const all = await programOf(home, site, { giteaPassword: "a-password" });
    return Object.fromEntries(Object.entries(all).filter(([key]) => key.startsWith("Seed ")));
  };
  const preview = async (site: Site) => (await stack.dryRun(await program(site))).join("\n");
  const changes = async (site: Site) => stack.preview(await program(site));
  const operator: Operator<Site> = {
    up: async (site) => stack.up(await program(site)),
    refusal: (site) => preview(site).then(() => Promise.reject(new Error("accepted")), errorText),
    expectEmptyPreview: async (site) => expect(await changes(site)).toEqual([]),
  };
  const previewWithoutCluster = (site: Site): Promise<string> => {
    cluster.cut(true);
    cluster.access.close();
    return preview(site).finally(() => cluster.cut(false));
  };

  const controllers: ChildProcess[] = [];
  /** The real source-controller and helm-controller. */
  const startFlux = async (): Promise<void> => {
    const directory = addOnDirectory("flux");
    await sh(`kubectl create -R -f '${directory}/crds'`);
    await sh("kubectl wait crd --all --for=condition=Established --timeout=2m");
    const address = `127.0.0.1:${(await freePorts(1)).join()}`;
    const storage = [`--storage-addr=${address}`, `--storage-adv-addr=${address}`];
    const all = {
      "source-controller": [`--storage-path=${fs.mkdtempSync(`${home}/storage`)}`, ...storage],
      "helm-controller": [],
    };
    for (const [name, own] of Object.entries(all)) {
      const args = ["--metrics-addr=0", "--health-addr=0", "--max-retry-delay=2s", ...own];
      const options = { env: { ...env, TMPDIR: home }, stdio: "ignore" } as const;
      controllers.push(spawn(join(directory, name), args, options));
    }
  };
  const awaitReleases = (): Promise<string> =>
    sh(`kubectl wait helmreleases -A --all --for=condition=Ready --timeout=2m ||
      { kubectl get helmreleases,helmcharts -A >&2; exit 1; }`);

  const stop = async (): Promise<void> => {
    ending.abort();
    for (const child of controllers) child.kill("SIGKILL");
    await reporting.finally(cluster.stop);
    jest.restoreAllMocks();
    fs.rmSync(home, { recursive: true, maxRetries: 3 });
  };
  const previews = { preview, previewWithoutCluster, changes };
  return { home, cluster, sh, write, stack, operator, ...previews, startFlux, awaitReleases, stop };
}

/** The counts in a status that the gates and helm-controller read. */
const COUNTS = {
  deployments: ["replicas", "updatedReplicas", "readyReplicas", "availableReplicas"],
  daemonsets: [
    ...["desiredNumberScheduled", "currentNumberScheduled", "updatedNumberScheduled"],
    ...["numberReady", "numberAvailable"],
  ],
};

async function reportReady({ request }: Cluster): Promise<void> {
  // Requests fail while the connection is cut.
  const list = (path: string) =>
    request("GET", path).then(
      ({ body }) => listed.parse(JSON.parse(body)).items,
      () => [],
    );
  const report = (path: string, status: object) =>
    request("PATCH", `${path}/status`, { status }).catch(() => undefined);
  for (const [plural, keys] of Object.entries(COUNTS)) {
    for (const { metadata, spec, status } of await list(`/apis/apps/v1/${plural}`)) {
      const { namespace, name, generation: observedGeneration } = metadata;
      if (status?.observedGeneration === observedGeneration) continue;
      const counts = Object.fromEntries(keys.map((key) => [key, spec.replicas]));
      const conditions = [
        { type: "Available", status: "True" },
        { type: "Progressing", status: "True", reason: "NewReplicaSetAvailable" },
      ];
      const path = `/apis/apps/v1/namespaces/${namespace}/${plural}/${name}`;
      await report(path, { observedGeneration, ...counts, conditions });
    }
  }
  for (const { metadata, status } of await list("/apis/ceph.rook.io/v1/cephclusters")) {
    const { namespace, name } = metadata;
    if (status !== undefined) continue;
    const labels = { app: "rook-ceph-osd" };
    const spec = { containers: [{ name: "osd", image: "example.com/ceph" }] };
    await request("POST", `/apis/apps/v1/namespaces/${namespace}/deployments`, {
      metadata: { name: "rook-ceph-osd-0", labels },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    }).catch(() => undefined);
    const path = `/apis/ceph.rook.io/v1/namespaces/${namespace}/cephclusters/${name}`;
    await report(path, { phase: "Ready" });
  }
}

const listed = z.object({
  items: z.array(
    z.object({
      metadata: z.object({ namespace: z.string(), name: z.string(), generation: z.number() }),
      spec: z.object({ replicas: z.number().default(1) }),
      status: z.object({ observedGeneration: z.number().optional() }).optional(),
    }),
  ),
});
