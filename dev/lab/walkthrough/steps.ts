/**
 * A user's first steps, from the first VM to Ceph and Flux, and their removal. They run in the lab
 * (tests/lab/guides/template.test.ts), and on real NixOS (main.ts).
 */
import { deepEqual, equal, match, notEqual } from "node:assert/strict";
import { waitFor } from "../../support/progress";
import { installAddOns, readVolume, gitOpsIn, writeVolume } from "./addOns";
import { SITE_FILE } from "./repository";
import { BOOT_ID, CURRENT_SYSTEM, ENDPOINT, WAIT, kubectl, planOf, up } from "./stage";
import type { Stage } from "./stage";

export interface Step<OnStage extends Stage = Stage> {
  title: string;
  run: (stage: OnStage) => Promise<void>;
}

export const FIRST_UP: Step = { title: "up makes the VMs", run: makeVms };

export const EDIT_MEMORY: Step = {
  title: "an edit of the memory restarts one VM, once",
  run: editMemory,
};

export const SWITCH_LIVE: Step = { title: "another package is a live switch", run: switchLive };

export const FORM_CLUSTER: Step = {
  title: "with roles, the VMs form a cluster that runs a pod",
  run: formCluster,
};

/** They follow `FORM_CLUSTER`, in this order. */
export const ADD_ON_STEPS: readonly Step[] = [
  { title: "with the tree, up installs Ceph, and Flux reads from Gitea", run: installAddOns },
  { title: "Flux applies a new commit, whose pod writes to a volume of Ceph", run: writeVolume },
  { title: "the pod of the next commit reads what the first has written", run: readVolume },
];

async function makeVms(stage: Stage): Promise<void> {
  await up(stage);
  equal(await stage.on("kw1", "cat /etc/hostname"), "kw1");
}

async function editMemory(stage: Stage): Promise<void> {
  const [kw1, ...others] = await bootIds(stage);
  stage.repository.edit({ "vms.kw1.memory": stage.memory });
  const planned = Object.keys(await planOf(stage)).sort();
  deepEqual(planned, ["Hypervisor hv1", "MicroVm kw1", "NixClosure kw1"]);
  await up(stage);
  const [restarted, ...after] = await bootIds(stage);
  deepEqual(after, others, "another VM has restarted");
  notEqual(restarted, kw1, "kw1 has not restarted");
}

async function switchLive(stage: Stage): Promise<void> {
  const system = (): Promise<string> => stage.on("kw1", CURRENT_SYSTEM);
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
  const web = "deployment web --image=registry.k8s.io/pause:3.10";
  await kubectl(stage, `create ${web} --dry-run=client -o yaml | k0s kubectl apply -f -`);
  await kubectl(stage, `rollout status deployment/web ${WAIT}`);
  equal(await kubectl(stage, "get pods -l app=web -o jsonpath='{.items[*].spec.nodeName}'"), "kw1");
  // The real CoreDNS is ready only if it reaches the API through the pod network.
  await kubectl(stage, `-n kube-system rollout status deployment/coredns ${WAIT}`);
}

/** After `destroy`, only the volumes are left, and no unit has failed. */
export async function checkDestroyed(stage: Stage): Promise<void> {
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

const bootIds = (stage: Stage): Promise<string[]> =>
  Promise.all(["kw1", ...stage.neighbours].map((vm) => stage.on(vm, BOOT_ID)));
