/**
 * Passes without changes over a cluster with many nodes. It uses the lab's controllers. The
 * VMs of the workers run only an sshd (microvm-run.sh). Their nodes belong to one kwok, and their
 * `K0sNode`s are put into the state, since nothing is there that could join. What a pass reads of
 * them is real: the API's lists, and the facts of the hypervisors.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { HOSTS } from "../../lab/machines/network";
import { checkout, labSource } from "../../lab/paths";
import { say, step } from "../../support/progress";
import { onHost } from "../../lab/machines/ssh";
import { copyLabFlake } from "../flake";
import { Floor } from "../floor";
import { clusterPlace, type Ours } from "../ours";
import { clusterSite } from "../site";
import { byType, type Stack, type StateResource } from "../stack";
import { inGuest } from "./times";

const CONTROLLERS = 3;
const STOP_SECONDS = 300;

/** Seconds of `up` in each round. */
export interface NodeRounds {
  ours: number[];
  floor: number[];
  floorWithInputs: number[];
}

export async function measureNodes(nodes: number, rounds: number, ours: Ours): Promise<NodeRounds> {
  await prepare(nodes, ours);
  return measurePasses(`${nodes} nodes`, rounds, ours);
}

/** Passes without changes over our stack, beside floors with as many resources. */
export async function measurePasses(
  title: string,
  rounds: number,
  ours: Ours,
): Promise<NodeRounds> {
  const floor = new Floor();
  const loaded = new Floor(true);
  try {
    await step("the floor's stacks", async () => {
      const resources = await ours.stack.resources();
      for (const one of [floor, loaded]) await one.converge(resources);
    });
    await step("warming up", async () => {
      for (const { stack } of [ours, floor, loaded]) await stack.up();
    });
    const results: NodeRounds = { ours: [], floor: [], floorWithInputs: [] };
    const measure = async (what: keyof NodeRounds, stack: Stack): Promise<void> => {
      const elapsed = await stack.up();
      results[what].push(elapsed);
      say(`    ${what} ${elapsed.toFixed(2)} s`);
    };
    for (let round = 1; round <= rounds; round++) {
      await step(`${title}, round ${round} of ${rounds}`, async () => {
        await measure("ours", ours.stack);
        await measure("floor", floor.stack);
        await measure("floorWithInputs", loaded.stack);
      });
    }
    return results;
  } finally {
    await floor.remove();
    await loaded.remove();
  }
}

async function prepare(nodes: number, ours: Ours): Promise<void> {
  const shape = { controllers: CONTROLLERS, workers: nodes };
  const site = clusterSite(shape, clusterPlace(copyFlake()));
  await step(`our stack with ${CONTROLLERS} controllers and ${nodes} VMs`, () =>
    ours.run(site, "--exclude", "**microvm:index:K0sNode::w*"),
  );
  await step(`${nodes} nodes`, async () => {
    const workers = nodesOf(await ours.stack.resources());
    await registerNodes(workers);
    await ours.stack.adopt(workers);
  });
}

/** The runner of this flake starts no guest for a worker. */
function copyFlake(): string {
  const workers = readFileSync(join(checkout, "dev", "bench", "cluster", "microvm-run.sh"), "utf8");
  return copyLabFlake((runner) => workers + runner);
}

const clusterInputs = z.object({
  members: z.record(z.string(), z.looseObject({ host: z.string(), role: z.string() })),
});

/** The workers' `K0sNode`s, made from a controller's `K0sNode` and the inputs of `K0sCluster`. */
function nodesOf(resources: readonly StateResource[]): StateResource[] {
  const [cluster] = byType(resources, "K0sCluster");
  const [model] = byType(resources, "K0sNode");
  if (cluster === undefined || model === undefined) throw new Error("the stack has no cluster");
  const former = model.urn.split("::").at(-1) ?? "";
  const machineIds = new Map(
    byType(resources, "MicroVm").map(({ inputs = {} }) => [inputs["name"], inputs["machineId"]]),
  );
  const { members } = clusterInputs.parse(cluster.inputs);
  return Object.entries(members)
    .filter(([, { role }]) => role === "worker")
    .map(([name, member]): StateResource => {
      const own = { ...member, name, hostName: name, machineId: machineIds.get(name) };
      const inputs = { ...model.inputs, ...own };
      const outputs = { ...inputs, status: "ready", memberId: "" };
      const text = JSON.stringify(model).replaceAll(`::${former}"`, `::${name}"`);
      const copy = z.looseObject({ urn: z.string(), type: z.string() }).parse(JSON.parse(text));
      return { ...copy, id: `bench/${name}`, inputs, outputs };
    });
}

const nodeInputs = z.object({ name: z.string(), address: z.string() });

/** Registers the nodes as kubelets do, and lets one kwok keep them Ready. */
async function registerNodes(workers: readonly StateResource[]): Promise<void> {
  const items = workers.map(({ inputs }) => {
    const { name, address } = nodeInputs.parse(inputs);
    const addresses = [
      { type: "InternalIP", address },
      { type: "Hostname", address: name },
    ];
    return { apiVersion: "v1", kind: "Node", metadata: { name }, status: { addresses } };
  });
  const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  const stages = readFileSync(join(labSource, "k0s", "stages.yaml"), "utf8");
  await inGuest("c1", `k0s kubectl create -f - <<'END'\n${list}\nEND\n`);
  await inGuest("c1", `cat >/run/kwok.yaml <<'END'\n${stages}\nEND\n${KWOK}\n${READY}\n`);
}

/** The end of the cluster logs in to each member that runs. */
export async function stopWorkers(): Promise<void> {
  const stop = "systemctl stop 'microvm@w*.service'";
  await Promise.all(HOSTS.map((host) => onHost(host, stop, STOP_SECONDS)));
}

const KWOK =
  "systemd-run --quiet --collect --unit=bench-kwok " +
  "/usr/local/lib/pulumi-microvm-lab/programs/k0s/kwok --kubeconfig=/var/lib/k0s/pki/admin.conf " +
  "--config=/run/kwok.yaml --manage-all-nodes --node-lease-duration-seconds=40 --server-address=";
const READY = "k0s kubectl wait --for=condition=Ready nodes --all --timeout=100s >/dev/null";
