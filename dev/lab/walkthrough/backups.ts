/**
 * The last steps: `backup setup`, the loss of the only host's disk, and `recover`. They run in the
 * lab (tests/lab/guides/lastSteps.test.ts), and on real NixOS.
 */
import { deepEqual, equal, match, notEqual } from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "yaml";
import { BACKUP_NAMESPACE, UPLOAD_RESULT_NAME } from "../../../src/backups/contract/backups";
import { deploy, prepareTree, setApps } from "./addOns";
import { STACK } from "./repository";
import { WAIT, kubectl, planOf } from "./stage";
import type { Stage } from "./stage";
import type { Step } from "./steps";

/** Its site has a cluster of kc1 and kw1 on hv1, and nothing is deployed. */
export interface BackupStage extends Stage {
  /** Runs `pulumi-microvm` in the repository, with the keys of the bucket in its variables. */
  cli(...words: string[]): Promise<string>;
  /** Starts an S3 server, unless it runs. Returns the address for `backup setup`. */
  serveBucket(): Promise<string>;
}

export const BACKUP_STEPS: readonly Step<BackupStage>[] = [
  { title: "a new cluster without Ceph runs an app with a PVC", run: deployNotes },
  { title: "backup setup saves the cluster and that PVC", run: setUpBackups },
  { title: "hv1 loses its disk, and recover brings both back from the bucket", run: recover },
];

const metadata = { name: "notes", namespace: "default" };
const labels = { app: metadata.name };
const CLAIM = {
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata,
  spec: {
    storageClassName: "openebs-hostpath",
    accessModes: ["ReadWriteOnce"],
    resources: { requests: { storage: "1Mi" } },
  },
};
const POD = {
  terminationGracePeriodSeconds: 1,
  volumes: [{ name: "data", persistentVolumeClaim: { claimName: metadata.name } }],
  containers: [
    {
      name: metadata.name,
      image: "docker.io/library/busybox:1.37",
      command: ["sleep", "infinity"],
      volumeMounts: [{ name: "data", mountPath: "/data" }],
    },
  ],
};
const DEPLOYMENT = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata,
  spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: POD } },
};

async function inNotes(stage: Stage, script: string): Promise<string> {
  await kubectl(stage, `rollout status deployment/notes ${WAIT}`);
  return kubectl(stage, `exec deployment/notes -- sh -c '${script}'`);
}

/** `recover` does not rebuild Ceph, so this step leaves it out, as the README of the tree says. */
async function deployNotes(stage: Stage): Promise<void> {
  const { repository } = stage;
  await prepareTree(stage);
  repository.edit({ "gitops.seeds.rookCeph": undefined, "vms.kw1.volumes.osd": undefined });
  rmSync(join(repository.directory, "gitops/infrastructure/rook-ceph.yaml"), { force: true });
  const list = "gitops/infrastructure/kustomization.yaml";
  repository.write(list, repository.read(list).replace(/.*rook-ceph.*\n/, ""));
  setApps(stage, `${stringify(CLAIM)}---\n${stringify(DEPLOYMENT)}`);
  await deploy(stage, "Run an app without Ceph");
  await inNotes(stage, "echo saved >/data/text");
}

/** Git does not have this object, so only the backup of the cluster can bring it back. */
const BY_HAND = "configmap by-hand";

/** No backup is due. The agent writes this file once it has read its settings and its keys. */
const LAST_LOOK = "/run/pulumi-microvm/backups/last-look";
const RUN_WORKER_TIMER =
  `systemctl start pvc-backup && timeout 120 sh -c 'until [ -e ${LAST_LOOK} ]; do sleep 1; done' ` +
  "|| { journalctl -u pvc-backup; journalctl -t pvc-backup; false; }";

async function setUpBackups(stage: BackupStage): Promise<void> {
  await kubectl(stage, `create ${BY_HAND} --dry-run=client -o yaml | k0s kubectl apply -f -`);
  const text = await stage.cli("backup", "setup", await stage.serveBucket(), "--yes");
  match(text, /Uploaded to the bucket[^]*default\/notes is backed up/);
  // The units of the timers work without the operator's machine.
  const readResult = (): Promise<string> =>
    kubectl(
      stage,
      `-n ${BACKUP_NAMESPACE} get configmap ${UPLOAD_RESULT_NAME} -o jsonpath={.data}`,
    );
  const before = await readResult();
  await stage.on("kc1", "systemctl start k0s-backup || { journalctl -u k0s-backup; false; }");
  const after = await readResult();
  notEqual(after, before, "the unit has reported no backup");
  match(after, /"fault":""/);
  await stage.on("kw1", RUN_WORKER_TIMER);
  await inNotes(stage, "echo too late >/data/text");
}

/** It also takes the backups that the host keeps. */
const LOSE_DISK =
  "systemctl stop 'microvm@*' 'microvm-*@*' && rm -rf /var/lib/microvms/* /var/lib/pulumi-microvm";

async function recover(stage: BackupStage): Promise<void> {
  await stage.serveBucket();
  await stage.on("hv1", LOSE_DISK);
  const text = await stage.cli("recover", "--confirm", STACK, "--lost-disk", "hv1");
  match(text, /the cluster +from the backup of .* in the bucket[^]*is recovered/);
  await kubectl(stage, `get ${BY_HAND}`);
  equal(await inNotes(stage, "cat /data/text"), "saved");
  deepEqual(await planOf(stage), {});
}
