/**
 * One `up` from bare hypervisors to a cluster that Flux runs from the Git server inside it. Helm,
 * Flux's controllers and the API are real; pods are simulated, but for those with a program.
 */
import { randomBytes } from "node:crypto";
import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { tryReadFile } from "../../../src/base/files";
import { buildPreview } from "../../../src/commands/plan/build";
import { temporaryDirectory } from "../../../dev/lab/stack/environment";
import { readRecording } from "../../previewRecordings";
import { soakTest } from "../../selection";
import { auditedBefore, isOfStack } from "../audit";
import { clusterSite, kubectl, useCluster } from "../cluster";
import { PASSWORD, withGitea } from "../flux";
import { previewOfCommit } from "./fluxPreview";
import { GITEA_CHART, LabGitOps, gitIn, giteaChart, setSecret } from "../gitOpsSite";
import {
  STACK,
  awaitBuilt,
  bootId,
  destroy,
  execute,
  expectNoChanges,
  expectNoChangesInSoak,
  failingUp,
  leftOn,
  on,
  program,
  pulumi,
  state,
  until,
  up,
} from "../lab";
import { SiteCopy } from "../site";
import { leaks, searchGuest, searchHost, searchOperator, watched } from "../secretSearch";

const site = new SiteCopy();
const gitOps = new LabGitOps();
const REPOSITORY = "platform/cluster";
/** Namespace and name of the HelmReleases, in the order of their installation. */
const RELEASES: readonly (readonly [string, string])[] = [
  ["kube-system", "cilium"],
  ["openebs", "openebs"],
  ["rook-ceph", "rook-ceph"],
  ["rook-ceph", "rook-ceph-cluster"],
];

awaitBuilt("flux");
awaitBuilt("gitea");
useCluster(site);
beforeAll(async () => {
  await gitOps.serve(GITEA_CHART);
  await gitOps.makeTree();
  const keys = await execute("age-keygen");
  const [recipient = "", ageKey = ""] = keys.match(/\bage1\w+|AGE-SECRET-KEY-\w+/g) ?? [];
  expect(ageKey).not.toBe("");
  await addSecretValue(recipient);
  await setSite("lab");
  SECRETS.push(ageKey, base64(ageKey));
  await setSecret("giteaPassword", PASSWORD);
  await setSecret("ageKey", ageKey);
  await setSecret("clusterSecrets.LAB_TOKEN", TOKEN);
  await setSecret("clusterSecrets.LAB_VALUE", VALUE);
});
afterAll(() => gitOps.close());

function setSite(region: string, more: object = {}): Promise<void> {
  return site.set({
    ...clusterSite({ controllers: 1, workers: 2 }),
    // The log of its API server survives the destroy.
    "vms.c1.volumes.var.onDelete": "retain",
    // The disk that the tree names for Ceph, and the one OSD that must be up.
    "vms.w1.volumes.osd": { size: "16MiB", fsType: "none", onDelete: "delete" },
    "cluster.retainVolumes": true,
    gitops: siteGitOps(region),
    ...more,
  });
}

function siteGitOps(region: string): object {
  return {
    tree: gitOps.tree,
    path: "clusters/lab",
    repository: REPOSITORY,
    settings: { REGION: region, OSD_NODE: "w1" },
    flux: { manifests: "clusters/lab/flux-system/gotk-components.yaml" },
    seeds: {
      cilium: { helmRelease: "kube-system/cilium" },
      openebs: { helmRelease: "openebs/openebs" },
      rookCeph: { helmReleases: ["rook-ceph/rook-ceph", "rook-ceph/rook-ceph-cluster"] },
      gitea: { chart: giteaChart(), node: "w1" },
    },
  };
}

/** Of the Secret cluster-secrets. Nothing uses the first one. The second one is a Helm value. */
const [TOKEN, VALUE] = [canary(), canary()];
const valuesFile = (value: string): string => `labValue: ${value}`;

/** Also as the data of a Secret, and as a login of HTTP. The age key is added when it is made. */
const SECRETS = [
  ...[PASSWORD, base64(PASSWORD), base64(`gitops:${PASSWORD}`)],
  ...[TOKEN, base64(TOKEN), VALUE, base64(VALUE), base64(valuesFile(VALUE))],
];

function canary(): string {
  return `lab-${randomBytes(12).toString("hex")}`;
}

function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

/**
 * OpenEBS gets a value from a Secret of the tree. It is encrypted, and what it encrypts has a
 * variable of the stack's secrets.
 */
async function addSecretValue(recipient: string): Promise<void> {
  const insert = (file: string, before: string, text: string): void => {
    const path = join(gitOps.tree, file);
    const old = readFileSync(path, "utf8");
    expect(old).toContain(before);
    writeFileSync(path, old.replace(before, text + before));
  };
  const reference = "      - { kind: Secret, name: cluster-secrets }\n";
  insert("clusters/lab/infrastructure.yaml", "      - kind: ConfigMap\n", reference);
  const decryption = "  decryption: { provider: sops, secretRef: { name: sops-age } }\n";
  insert("clusters/lab/infrastructure.yaml", "  postBuild:\n", decryption);
  const valuesFrom = "  valuesFrom: [{ kind: Secret, name: lab-values }]\n";
  insert("infrastructure/openebs.yaml", "  values:\n", valuesFrom);
  insert("infrastructure/kustomization.yaml", "  - openebs.yaml\n", "  - lab-values.yaml\n");
  const metadata = { name: "lab-values", namespace: "openebs" };
  const stringData = { "values.yaml": valuesFile("${LAB_VALUE}") };
  const secret = { apiVersion: "v1", kind: "Secret", metadata, stringData };
  const path = join(gitOps.tree, "infrastructure", "lab-values.yaml");
  writeFileSync(path, JSON.stringify(secret));
  const rules = ["--age", recipient, "--encrypted-regex", "^(data|stringData)$"];
  await execute("sops", "encrypt", "--in-place", ...rules, path);
  expect(readFileSync(path, "utf8")).not.toContain("LAB_VALUE");
  gitOps.commit("a secret value");
}

const helmRelease = z.object({
  status: z.object({
    history: z.array(z.object({ version: z.number(), status: z.string(), chartName: z.string() })),
  }),
});

/** Revisions that helm-controller has made, the latest first. */
async function revisions(namespace: string, name: string): Promise<number[]> {
  const text = await kubectl("c1", `-n ${namespace} get helmrelease ${name} -o json`);
  return helmRelease.parse(JSON.parse(text)).status.history.map(({ version }) => version);
}

const workloads = z.object({
  items: z.array(z.object({ metadata: z.object({ name: z.string(), generation: z.number() }) })),
});

/** Workloads of a namespace whose pods were made anew since their creation. */
async function changedWorkloads(namespace: string): Promise<string[]> {
  const kinds = "deployments,daemonsets,statefulsets";
  const text = await kubectl("c1", `-n ${namespace} get ${kinds} -o json`);
  return workloads
    .parse(JSON.parse(text))
    .items.filter(({ metadata }) => metadata.generation > 1)
    .map(({ metadata }) => metadata.name);
}

test("the report of a preview shows no secret", async () => {
  const report = join(gitOps.directory, "report");
  const preview = await program("preview", "--out", report);
  expect(preview).toMatchObject({ code: 0 });
  const files = readdirSync(report).sort();
  expect(files).toEqual(["comment.md", "preview.json", "report.md"]);
  const texts = files.map((name) => readFileSync(join(report, name), "utf8"));
  expect(leaks([preview.text, ...texts].join("\n"), SECRETS)).toEqual([]);
});

test("one up from bare hypervisors ends with Flux at the commit, and shows no secret", async () => {
  const { code, seen } = await watched("up", "--yes", "--skip-preview");
  if (code !== 0) throw new Error(seen.slice(0, 20_000));
  // Proves that the processes were sampled.
  expect(seen).toContain("src/provider/main.js");
  expect(leaks(seen, SECRETS)).toEqual([]);
  const revision = await kubectl(
    "c1",
    "-n flux-system get kustomization flux-system -o jsonpath={.status.lastAppliedRevision}",
  );
  expect(revision).toBe(`main@sha1:${gitOps.git("rev-parse", "HEAD")}`);
});

test("helm-controller adopts each release by one revision, and no workload changes", async () => {
  for (const [namespace, name] of RELEASES) {
    await until(`the adoption of ${name}`, 120, async () =>
      (await revisions(namespace, name))[0] === 2 ? true : undefined,
    );
  }
  for (const namespace of ["openebs", "rook-ceph"]) {
    expect(await changedWorkloads(namespace)).toEqual([]);
  }
});

test("Flux has applied the whole tree, and what it installs runs", async () => {
  const all = "kustomizations,helmreleases --all --all-namespaces";
  await kubectl("c1", `wait --for=condition=Ready ${all} --timeout=120s`);
  const volume = "-n gitea get pvc gitea-shared-storage -o jsonpath={.status.phase}";
  expect(await kubectl("c1", volume)).toBe("Bound");
  const region = "-n hello get configmap hello -o jsonpath={.data.region}";
  expect(await kubectl("c1", region)).toBe("lab");
  const phase = "-n rook-ceph get cephcluster -o jsonpath={.items[*].status.phase}";
  expect(await kubectl("c1", phase)).toBe("Ready");
  await kubectl("c1", "-n rook-ceph wait --for=condition=Available deploy/rook-ceph-osd-0");
  const plugin = "daemonset rook-ceph.rbd.csi.ceph.com-nodeplugin";
  expect(await kubectl("c1", `-n rook-ceph get ${plugin} -o jsonpath={.status.numberReady}`)).toBe(
    "2",
  );
  const agents = "-n kube-system get daemonset cilium -o jsonpath={.status.numberReady}";
  expect(await kubectl("c1", agents)).toBe("2");
});

/** Creates the claim hello/data, and waits until it is bound. */
async function createClaim(): Promise<void> {
  const spec = {
    storageClassName: "openebs-hostpath",
    accessModes: ["ReadWriteOnce"],
    resources: { requests: { storage: "1Mi" } },
  };
  // The scheduler would set this for a pod.
  const annotations = { "volume.kubernetes.io/selected-node": "w1" };
  const metadata = { namespace: "hello", name: "data", annotations };
  const claim = { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata, spec };
  await on("c1", `echo '${JSON.stringify(claim)}' | k0s kubectl apply -f -`);
  await kubectl("c1", "-n hello wait --for=jsonpath={.status.phase}=Bound pvc/data --timeout=90s");
}

const volumeOfClaim = (): Promise<string> =>
  kubectl("c1", "-n hello get pvc data -o jsonpath={.spec.volumeName}");

test("a second up records the adoption", async () => {
  await expectNoChangesInSoak();
  // The same up retains the volume of this claim, for a later test.
  await createClaim();
  await up();
  const all = await state();
  const { stdout } = await pulumi("stack", "output", "ownership", "--json", STACK);
  expect(JSON.parse(stdout)).toMatchObject({
    "Helm release kube-system/cilium": "helm-controller: HelmRelease kube-system/cilium",
    "HelmRelease kube-system/cilium":
      "kustomize-controller: Kustomization flux-system/infrastructure",
    "Helm release gitea/gitea": "pulumi",
    "Deployment flux-system/helm-controller":
      "kustomize-controller: Kustomization flux-system/flux-system",
    "Kustomization flux-system/flux-system": "pulumi",
    "Namespace gitea": "pulumi",
    "Secret gitea/gitea-admin": "pulumi",
  });
  const status = await program("status", "--ownership");
  expect(status.text).toMatch(/^Flux runs: main@sha1:[0-9a-f]{12}\b/m);
  expect(status.text).toMatch(/^Helm release gitea\/gitea +pulumi$/m);
  const seeds = [...all.values()].filter(({ type }) => String(type).endsWith(":Seed"));
  expect(seeds.map(({ outputs }) => outputs?.["owner"]).sort()).toEqual([
    ...RELEASES.map(() => "flux"),
    "pulumi",
  ]);
  const handedOver = seeds.filter(({ outputs }) => outputs?.["owner"] === "flux");
  expect(handedOver.map(({ outputs }) => [outputs?.["adopted"], outputs?.["restarted"]])).toEqual(
    RELEASES.map(() => [true, []]),
  );
});

soakTest("pulumi preview --diff of a resize fits on two screens", async () => {
  await setSite("lab", { "vms.w2.memory": "272MiB" });
  const { code, text } = await pulumi("preview", "--diff", STACK).finally(() => setSite("lab"));
  expect({ code, text }).toMatchObject({ code: 0, text: expect.stringContaining("272 MiB") });
  expect(text.trimEnd().split("\n").slice(120)).toEqual([]);
});

soakTest("the preview of a commit has the plan of Flux that the README shows", async () => {
  const [now, shown] = [await previewOfCommit(gitOps.tree), readRecording("flux")].map(
    (recording) => buildPreview(recording, "key").model.flux?.kustomizations,
  );
  expect(now).toHaveLength(2);
  expect(now).toEqual(shown);
});

soakTest(
  "one up starts the controller, and applies a changed setting without a commit",
  async () => {
    const settings = "-n flux-system configmap cluster-settings";
    await kubectl("c1", `patch ${settings} -p 'data: {BY_HAND: kept}'`);
    await on("hv1", "systemctl stop microvm@c1");
    await setSite("elsewhere");
    await up();
    expect(await kubectl("c1", `get ${settings} -o jsonpath={.data.BY_HAND}`)).toBe("kept");
    await kubectl("c1", `patch ${settings} -p 'data: {BY_HAND: null}'`);
    const get = "-n hello get configmap hello -o jsonpath={.data.region}";
    // Without a reason, Flux applies the tree every 10 minutes.
    await until("the new region", 60, async () =>
      (await kubectl("c1", get)) === "elsewhere" ? true : undefined,
    );
  },
);

test("up does not push a rename with which Flux would delete Ceph", async () => {
  const file = join(gitOps.tree, "clusters", "lab", "infrastructure.yaml");
  writeFileSync(file, readFileSync(file, "utf8").replace("name: infrastructure", "name: base"));
  gitOps.commit("a rename");
  const text = await failingUp().finally(() => gitOps.git("reset", "--quiet", "--hard", "HEAD^"));
  expect(text).toMatch(/error: Flux would delete data[^]*CephCluster rook-ceph\/rook-ceph: /);
  expect(leaks(text, SECRETS)).toEqual([]);
  await kubectl("c1", "-n flux-system get kustomization infrastructure");
});

test("a claim that kubectl deletes keeps its volume, until purge erases it", async () => {
  const volume = await volumeOfClaim();
  await kubectl("c1", "-n hello delete pvc data");
  await kubectl("c1", `wait --for=jsonpath={.status.phase}=Released pv/${volume}`);
  await createClaim();
  const empty = await volumeOfClaim();
  // The lab makes the directory of a volume only for a pod.
  await on("w1", `mkdir -p /var/openebs/local/${volume} /var/openebs/local/${empty}`);
  const { text } = await program("status");
  expect(text).toMatch(new RegExp(`^${volume} +hello/data +1Mi `, "m"));
  expect(text).toMatch(/^hello\/data +1Mi +w1 on hv\d +no replica +none$/m);
  expect(text).toMatch(/^hv\d has the only copy of .*hello\/data$/m);

  expect((await program("reattach", "hello/data")).text).toContain(`has the volume ${volume}`);
  await kubectl("c1", `wait --for=jsonpath={.status.phase}=Released pv/${empty}`);
  expect((await program("purge", empty, "--confirm", empty)).text).toContain("was erased");
  const volumes = await kubectl("c1", "get pv -o name");
  expect([volumes.includes(volume), volumes.includes(empty)]).toEqual([true, false]);
});

test("status names an app whose pod finds no node, and a restart names what it stops", async () => {
  const inHello = (words: string) => kubectl("c1", `-n hello ${words}`);
  await inHello("create deployment ledger --image=lab.invalid/app:1 --replicas=0");
  const spec = { replicas: 1, template: { spec: { nodeSelector: { disk: "fast" } } } };
  await inHello(`patch deployment ledger -p '${JSON.stringify({ spec })}'`);
  await until("the verdict of the scheduler", 60, async () =>
    (await inHello("get pods -l app=ledger -o json")).includes("Unschedulable") ? true : undefined,
  );
  const { text } = await program("status");
  await inHello("delete deployment ledger");
  expect(text).toMatch(/^warning Deployment hello\/ledger: 0 of 1 .*\n +pod .* Unschedulable: /m);
  // Without a terminal, the command ends at its question.
  expect((await program("restart", "w1")).text).toMatch(/app stops: gitea\/gitea.* w1 restarts/);
});

soakTest("while the root is suspended, up changes the machines without the push", async () => {
  const suspend = (value: string) =>
    kubectl(
      "c1",
      `-n flux-system patch ks flux-system --type merge -p 'spec: {suspend: ${value}}'`,
    );
  await suspend("true");
  writeFileSync(join(gitOps.tree, "notes"), "");
  gitOps.commit("notes");
  await setSite("elsewhere", { "vms.w2.restart": "suspended" });
  const before = await bootId("w2");
  const { stdout } = await pulumi("preview", STACK);
  await up("--exclude", /--exclude '(.*)'/.exec(stdout)?.[1] ?? "");
  expect(await bootId("w2")).not.toBe(before);
  await suspend("null");
  await up();
});

test("Flux upgrades Cilium by a commit, and the preview stays empty", async () => {
  await withGitea(async ({ url, run }) => {
    const other = join(gitOps.directory, "clone");
    await run("git", "clone", "--quiet", `${url}/${REPOSITORY}.git`, other);
    const file = join(other, "infrastructure", "cilium.yaml");
    writeFileSync(file, readFileSync(file, "utf8").replace("replicas: 1", "replicas: 2"));
    gitIn(other, "commit", "--quiet", "--all", "--message", "two operators");
    await run("git", "-C", other, "push", "--quiet");
  });
  // One kubectl waits for Flux's next look at the repository, which can take a minute.
  const applied = "--for=jsonpath={.spec.values.operator.replicas}=2 helmrelease/cilium";
  await kubectl("c1", `-n kube-system wait ${applied} --timeout=180s`);
  await until("the new revision of Cilium", 180, async () =>
    ((await revisions("kube-system", "cilium"))[0] ?? 0) > 2 ? true : undefined,
  );
  await expectNoChanges();
});

soakTest("a roll stops at a worker without its pod network, also in the next run", async () => {
  const workers = ["w1", "w2"];
  const onBoth = (command: string) => Promise.all(workers.map((name) => on(name, command)));
  const restart = (text: string, startTimeout: string) =>
    setSite("elsewhere", {
      ...{ "vms.w1.restart": text, "vms.w1.startTimeout": startTimeout },
      ...{ "vms.w2.restart": text, "vms.w2.startTimeout": startTimeout },
    });
  const before = await Promise.all(workers.map(bootId));
  const restarted = async () =>
    (await Promise.all(workers.map(bootId))).filter((id) => !before.includes(id)).length;

  await onBoth("echo cilium/cilium >/etc/k0s/lab-broken-images");
  await restart("broken", "60s");
  expect(await failingUp()).toContain("not ready: DaemonSet kube-system/cilium");
  await kubectl("c1", "wait --for=condition=Ready nodes --all");
  expect(await failingUp()).toMatch(/repair DaemonSet kube-system\/cilium on w[12] first/i);
  expect(await restarted()).toBe(1);

  await onBoth("rm /etc/k0s/lab-broken-images");
  await restart("repaired", "5m");
  await up();
  expect(await restarted()).toBe(2);
  expect(await kubectl("c1", "get nodes -o json")).not.toContain("pulumi-microvm/duties");
  await expectNoChanges();
});

soakTest("up fails until the last changed worker is back", async () => {
  await on("w1", "echo cilium/cilium >/etc/k0s/lab-broken-images");
  const restarts = { "vms.w1.restart": "last", "vms.w2.restart": "repaired" };
  await setSite("elsewhere", { ...restarts, "vms.w1.startTimeout": "60s" });
  expect(await failingUp()).toContain("not ready: DaemonSet kube-system/cilium");
  expect(await failingUp()).toContain("not ready: DaemonSet kube-system/cilium");

  await on("w1", "rm /etc/k0s/lab-broken-images && systemctl restart k0s");
  await up();
  expect(await kubectl("c1", "get nodes -o json")).not.toContain("pulumi-microvm/duties");
  await expectNoChanges();
});

test("the secrets are in no plain state, log or file, nor in the values of Gitea", async () => {
  const values = await execute("helm", "get", "values", "gitea", "--namespace", "gitea", "--all");
  expect(values).toContain("existingSecret: gitea-admin");
  expect(leaks(values, SECRETS)).toEqual([]);
  const found = [
    await searchOperator(SECRETS),
    ...(await Promise.all(["hv1", "hv2"].map((host) => searchHost(host, SECRETS)))),
    await searchGuest("c1", SECRETS),
  ];
  expect(found.filter((text) => text !== "")).toEqual([]);
});

test("no run has left the kubeconfig in the directory for temporary files", async () => {
  const { stdout } = await pulumi("stack", "output", "kubeconfig", "--show-secrets", STACK);
  const [, key = ""] = /token: (\S+)/.exec(stdout) ?? [];
  expect(key).not.toBe("");
  const files = readdirSync(temporaryDirectory).filter((name) => name.startsWith("kubeconfig"));
  expect(
    files.filter((name) => tryReadFile(join(temporaryDirectory, name))?.includes(key)),
  ).toEqual([]);
});

test("a destroy deletes nothing in the cluster", async () => {
  const byHand = new Date();
  await kubectl("c1", "create secret generic probe");
  await kubectl("c1", "delete secret probe");
  const from = new Date();
  await destroy();
  expect(await auditedBefore("hv1", "c1", byHand)).toContain(
    "kubernetes-admin delete secrets probe",
  );
  const calls = await auditedBefore("hv1", "c1", from);
  expect(calls.filter(isOfStack)).toEqual([]);
  expect(await Promise.all(["hv1", "hv2"].map(leftOn))).toEqual(["", ""]);
  const images = "cd /var/lib/microvms; find c1 w1 w2 -name '*.img' 2>/dev/null; true";
  expect([await on("hv1", images), await on("hv2", images)]).toEqual(["c1/var.img", ""]);
});
