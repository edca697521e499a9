/**
 * A user's first steps, from the first VM to a cluster and its removal. They run in the lab
 * (tests/lab/20-template.test.ts), and on real NixOS (main.ts).
 */
import { deepEqual, equal, match, notEqual } from "node:assert/strict";
import { z } from "zod";
import { parseUrn } from "../../provider/base/urn";
import { waitFor } from "../progress";

/** A stack without resources. Its site has the VMs kc1 and kw1 on hv1, and no cluster. */
export interface Stage {
  /** Runs Pulumi with the packed provider. Returns its standard output, and throws if it fails. */
  pulumi(...words: string[]): Promise<string>;
  /** The same for a shell command, as root on a hypervisor or a guest. */
  on(machine: string, command: string): Promise<string>;
  /** Sets values of the site file, by their paths. */
  edit(changes: Record<string, unknown>): void;
  /** Edits the flake, so that the guests get another package. */
  changePackages(): void;
  hypervisors: readonly string[];
  /** Another `memory` for kw1. */
  memory: string;
  /** The seed of the pod network. */
  cilium: object;
}

export interface Step {
  title: string;
  run: (stage: Stage) => Promise<void>;
}

export const FIRST_UP: Step = { title: "up makes the VMs", run: makeVms };

/** They follow `FIRST_UP`, in this order. */
export const LATER_STEPS: readonly Step[] = [
  { title: "an edit of the memory restarts one VM, once", run: editMemory },
  { title: "another package is a live switch", run: switchLive },
  { title: "with roles, the VMs form a cluster that runs a pod", run: formCluster },
  { title: "destroy keeps only the volumes, and no unit has failed", run: destroy },
];

/** Three levels of virtualization are slow, and the nodes pull their images. */
const POD_SECONDS = 600;

async function makeVms(stage: Stage): Promise<void> {
  await up(stage);
  equal(await stage.on("kw1", "cat /etc/hostname"), "kw1");
}

async function editMemory(stage: Stage): Promise<void> {
  const [kc1, kw1] = await bootIds(stage);
  stage.edit({ "vms.kw1.memory": stage.memory });
  const planned = Object.keys(await planOf(stage)).sort();
  deepEqual(planned, ["Hypervisor hv1", "MicroVm kw1", "NixClosure kw1"]);
  await up(stage);
  const after = await bootIds(stage);
  equal(after[0], kc1, "kc1 has restarted");
  notEqual(after[1], kw1, "kw1 has not restarted");
}

async function switchLive(stage: Stage): Promise<void> {
  const system = (): Promise<string> => stage.on("kw1", "readlink -f /run/current-system");
  const [boots, before] = [await bootIds(stage), await system()];
  stage.changePackages();
  await up(stage);
  notEqual(await system(), before, "kw1 runs its previous system");
  deepEqual(await bootIds(stage), boots, "a VM has restarted");
}

async function formCluster(stage: Stage): Promise<void> {
  stage.edit({
    cluster: { name: "walkthrough", k0sVersion: "1.36" },
    gitops: { seeds: { cilium: stage.cilium } },
    "vms.kc1.role": "controller",
    "vms.kw1.role": "worker",
  });
  await up(stage);
  const kubectl = (words: string): Promise<string> => stage.on("kc1", `k0s kubectl ${words}`);
  await kubectl("create deployment web --image=registry.k8s.io/pause:3.10");
  await kubectl(`rollout status deployment/web --timeout=${POD_SECONDS}s`);
  equal(await kubectl("get pods -l app=web -o jsonpath='{.items[*].spec.nodeName}'"), "kw1");
  // The real CoreDNS is ready only if it reaches the API through the pod network.
  await kubectl(`-n kube-system rollout status deployment/coredns --timeout=${POD_SECONDS}s`);
}

async function destroy(stage: Stage): Promise<void> {
  await stage.pulumi("destroy", "--yes", "--skip-preview");
  match(await stage.on("hv1", "ls /var/lib/microvms/kw1"), /var\.img/);
  for (const host of stage.hypervisors) {
    // A unit that is still stopping may fail afterwards.
    await waitFor(`the jobs of systemd on ${host}`, 300, async () => {
      const jobs = await stage.on(host, "systemctl list-jobs --no-legend");
      return jobs === "" ? undefined : jobs;
    });
    const left = await stage.on(
      host,
      "ls /var/lib/pulumi-microvm/vms 2>/dev/null; systemctl list-units -q 'microvm@*'; " +
        "systemctl list-units -q --failed; systemctl is-system-running || true",
    );
    equal(left, "running", `${host}: ${left}`);
  }
}

/** After each `up`, nothing is left to do. */
async function up(stage: Stage): Promise<void> {
  await stage.pulumi("up", "--yes", "--skip-preview");
  deepEqual(await planOf(stage), {});
}

function bootIds(stage: Stage): Promise<string[]> {
  const read = (vm: string): Promise<string> => stage.on(vm, "cat /proc/sys/kernel/random/boot_id");
  return Promise.all(["kc1", "kw1"].map(read));
}

const planSchema = z.object({
  steps: z.array(
    z.looseObject({
      op: z.string(),
      urn: z.string(),
      detailedDiff: z.record(z.string(), z.unknown()).nullish(),
    }),
  ),
});

/** The planned changes: `MicroVm kw1` -> what, and which properties. */
export async function planOf(stage: Pick<Stage, "pulumi">): Promise<Record<string, string>> {
  const json = await stage.pulumi("preview", "--json");
  const { steps } = planSchema.parse(JSON.parse(json.slice(json.indexOf("{"))));
  return Object.fromEntries(
    steps
      .filter(({ op }) => !["same", "refresh", "read"].includes(op))
      .map(({ op, urn, detailedDiff }) => [
        shortName(urn),
        [op, ...Object.keys(detailedDiff ?? {}).sort()].join(" "),
      ]),
  );
}

/** `MicroVm kw1` for a URN. Types of other packages keep their full name. */
export function shortName(urn: string): string {
  const { type, name } = parseUrn(urn);
  return `${type.replace(/^microvm:index:/, "")} ${name}`;
}
