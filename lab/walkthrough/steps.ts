/**
 * A user's first steps, from the first VM to Ceph and Flux, and their removal. They run in the lab
 * (tests/lab/guides/template.test.ts), and on real NixOS (main.ts).
 */
import { deepEqual, equal, match, notEqual } from "node:assert/strict";
import { waitFor } from "../../support/progress";
import { installAddOns, readVolume, gitOpsIn, writeVolume } from "./addOns";
import { SITE_FILE } from "./repository";
import { ENDPOINT, WAIT, kubectl, planOf, up } from "./stage";
import type { Stage } from "./stage";

export interface Step {
  title: string;
  run: (stage: Stage) => Promise<void>;
}

export const FIRST_UP: Step = { title: "up makes the VMs", run: makeVms };

/** They follow `FIRST_UP`, in this order. */
export const CLUSTER_STEPS: readonly Step[] = [
  { title: "an edit of the memory restarts one VM, once", run: editMemory },
  { title: "another package is a live switch", run: switchLive },
  { title: "with roles, the VMs form a cluster that runs a pod", run: formCluster },
];

/** They follow `CLUSTER_STEPS`. */
export const LAST_STEPS: readonly Step[] = [
  { title: "with the tree, up installs Ceph, and Flux reads from Gitea", run: installAddOns },
  { title: "Flux applies a new commit, whose pod writes to a volume of Ceph", run: writeVolume },
  { title: "the pod of the next commit reads what the first has written", run: readVolume },
  { title: "destroy keeps only the volumes, and no unit has failed", run: destroy },
];

async function makeVms(stage: Stage): Promise<void> {
  await up(stage);
  equal(await stage.on("kw1", "cat /etc/hostname"), "kw1");
}

async function editMemory(stage: Stage): Promise<void> {
  const [kc1, kw1] = await bootIds(stage);
  stage.repository.edit({ "vms.kw1.memory": stage.memory });
  const planned = Object.keys(await planOf(stage)).sort();
  deepEqual(planned, ["Hypervisor hv1", "MicroVm kw1", "NixClosure kw1"]);
  await up(stage);
  const after = await bootIds(stage);
  equal(after[0], kc1, "kc1 has restarted");
  notEqual(after[1], kw1, "kw1 has not restarted");
}

async function switchLive(stage: Stage): Promise<void> {
  const system = (): Promise<string> => stage.on("kw1", "readlink -f /run/current-system");
  const boots = await bootIds(stage);
  const before = await system();
  stage.changePackages();
  await up(stage);
  notEqual(await system(), before, "kw1 runs its previous system");
  deepEqual(await bootIds(stage), boots, "a VM has restarted");
}

async function formCluster(stage: Stage): Promise<void> {
  stage.repository.edit({
    cluster: { name: "walkthrough", k0sVersion: "1.36", api: { endpoint: ENDPOINT } },
    gitops: gitOpsIn(stage, SITE_FILE),
    "vms.kw1.volumes.osd": { size: stage.osdSize, fsType: "none" },
    "vms.kc1.role": "controller",
    "vms.kw1.role": "worker",
  });
  await up(stage);
  await kubectl(stage, "create deployment web --image=registry.k8s.io/pause:3.10");
  await kubectl(stage, `rollout status deployment/web ${WAIT}`);
  equal(await kubectl(stage, "get pods -l app=web -o jsonpath='{.items[*].spec.nodeName}'"), "kw1");
  // The real CoreDNS is ready only if it reaches the API through the pod network.
  await kubectl(stage, `-n kube-system rollout status deployment/coredns ${WAIT}`);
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

function bootIds(stage: Stage): Promise<string[]> {
  const read = (vm: string): Promise<string> => stage.on(vm, "cat /proc/sys/kernel/random/boot_id");
  return Promise.all(["kc1", "kw1"].map(read));
}
