/**
 * The steps with Ceph, Gitea and Flux. The template's tree is used as it is. The lab simulates the
 * pods of the Jobs, so only real NixOS runs their scripts.
 */
import { equal, match } from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { z } from "zod";
import { EXAMPLE_AGE_KEY } from "../../../components/gitops/exampleKey";
import { GIT_IDENTITY } from "./repository";
import { WAIT, kubectl, up } from "./stage";
import type { Stage } from "./stage";

const SOPS_FILE = "gitops/.sops.yaml";

const example = z.object({
  gitops: z.looseObject({ seeds: z.record(z.string(), z.looseObject({})) }),
});

/** The key `gitops` that a file of the template shows, with time to pull the images. */
export function gitOpsIn({ repository }: Stage, file: string): object {
  const text = readFileSync(join(repository.template, file), "utf8");
  const { gitops } = example.parse(parse(/^gitops:\n(?: .*\n)+/m.exec(text)?.[0] ?? ""));
  for (const seed of Object.values(gitops.seeds)) seed["timeout"] = "30m";
  return gitops;
}

/** Follows "Without init" in the README of the tree. */
export async function prepareTree(stage: Stage): Promise<void> {
  const { repository } = stage;
  repository.edit({ gitops: gitOpsIn(stage, "gitops/README.md") });
  const manifests = await stage.run(["flux", "install", "--export"]);
  repository.write("gitops/clusters/prod/flux-system/gotk-components.yaml", manifests);
  // An earlier step may have set them.
  if (repository.read(SOPS_FILE).search(EXAMPLE_AGE_KEY) >= 0) await setSecrets(stage);
  await stage.run(["git", "init", "--quiet", "--initial-branch=main"]);
}

export async function installAddOns(stage: Stage): Promise<void> {
  await prepareTree(stage);
  await deploy(stage, "Let Flux run the cluster");
  await kubectl(stage, `wait helmreleases --all -A --for=condition=Ready ${WAIT}`);
  const claim = "-n gitea pvc/gitea-shared-storage";
  equal(
    await get(stage, claim, "{.status.phase} {.spec.storageClassName}"),
    "Bound openebs-hostpath",
  );
  equal(await get(stage, "-n rook-ceph cephblockpool/ceph-blockpool", "{.status.phase}"), "Ready");
}

async function setSecrets(stage: Stage): Promise<void> {
  const { repository } = stage;
  const ageKey = await stage.run(["age-keygen"]);
  for (const [name, value] of Object.entries({ ageKey, giteaPassword: randomUUID() })) {
    const set = ["pulumi", "config", "set", "--secret", name];
    await stage.run([...set, ...repository.pulumiFlags], value);
  }
  const recipient = await stage.run(["age-keygen", "-y"], ageKey);
  repository.replace(SOPS_FILE, EXAMPLE_AGE_KEY, recipient.trim());
}

const TEXT = "written-by-the-first-pod";

export async function writeVolume(stage: Stage): Promise<void> {
  const isCeph = "grep '^/dev/rbd[0-9]* /data ' /proc/mounts";
  await runJob(stage, "write", `${isCeph} && echo ${TEXT} | dd of=/data/text conv=fsync`);
  const volume = await get(stage, "pvc/data", "{.spec.volumeName}");
  equal(await get(stage, `pv/${volume}`, "{.spec.csi.driver}"), "rook-ceph.rbd.csi.ceph.com");
}

export async function readVolume(stage: Stage): Promise<void> {
  await runJob(stage, "read", `grep -x ${TEXT} /data/text`);
  // Flux deletes what has left the tree.
  await kubectl(stage, `wait job/write --for=delete ${WAIT}`);
}

const CLAIM = {
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: { name: "data", namespace: "default" },
  spec: {
    storageClassName: "ceph-block",
    accessModes: ["ReadWriteOnce"],
    resources: { requests: { storage: "1Gi" } },
  },
};

/** Commits the claim and this Job as the only apps, and waits until the script has succeeded. */
async function runJob(stage: Stage, name: string, script: string): Promise<void> {
  const container = {
    name,
    image: "docker.io/library/busybox:1.37",
    command: ["sh", "-c", script],
    volumeMounts: [{ name: "data", mountPath: "/data" }],
  };
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: CLAIM.metadata.name } }];
  const spec = { restartPolicy: "Never", containers: [container], volumes };
  const job = {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { ...CLAIM.metadata, name },
    spec: { backoffLimit: 0, template: { spec } },
  };
  setApps(stage, `${stringify(CLAIM)}---\n${stringify(job)}`);
  await deploy(stage, `Run the Job ${name}`);
  await kubectl(stage, `wait job/${name} --for=condition=Complete ${WAIT}`);
}

/** Makes these objects the only apps of the tree. */
export function setApps({ repository }: Stage, manifests: string): void {
  repository.write("gitops/apps/data.yaml", manifests);
  repository.replace(
    "gitops/apps/kustomization.yaml",
    /^resources:.*/ms,
    "resources: [data.yaml]\n",
  );
}

/** Commits all files and runs `up`. Flux must fetch that commit from Gitea, and apply it. */
export async function deploy(stage: Stage, message: string): Promise<void> {
  const author = Object.entries(GIT_IDENTITY).map((variable) => variable.join("="));
  const git = (...words: string[]): Promise<string> =>
    stage.run(["env", ...author, "git", ...words]);
  await git("add", "--all");
  await git("commit", "--quiet", "--allow-empty", "--no-gpg-sign", "--message", message);
  const revision = `main@sha1:${(await git("rev-parse", "HEAD")).trim()}`;
  await up(stage);
  const source = "-n flux-system gitrepository/flux-system";
  match(await get(stage, source, "{.spec.url}"), /^http:\/\/gitea-http\.gitea\./);
  equal(await get(stage, source, "{.status.artifact.revision}"), revision);
  const applied = `--for=jsonpath={.status.lastAppliedRevision}=${revision}`;
  await kubectl(stage, `-n flux-system wait kustomizations --all ${applied} ${WAIT}`);
}

const get = (stage: Stage, object: string, fields: string): Promise<string> =>
  kubectl(stage, `get ${object} -o jsonpath='${fields}'`);
