/**
 * A cluster with Gitea. The reader of GitOps trees is compared with the real kustomize-controller.
 * Then the provider is killed before changes that an add-on, a push and the
 * hand-over to Flux make in the cluster. The next `up` ends right.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  TREES,
  TREE_NAMES,
  recordedPrograms,
  settingsOf,
  treeObjects,
} from "../../fixtures/gitops-trees/trees";
import { makeChart } from "../../kube/chart";
import { sample } from "../../sample";
import { SELECTION, soakTest } from "../../selection";
import { ApiGate } from "../apiGate";
import { clusterSite, kubectl, useCluster } from "../cluster";
import { PASSWORD, PushedRepository, apply, createRepository, withGitea } from "../flux";
import { awaitObjects, prepareTrees, reconcileTree, removeTree } from "./fluxTrees";
import { GITEA_CHART, LabGitOps, giteaChart, servedChart, setSecret } from "../gitOpsSite";
import { PROVIDER, gone, signal, startUp } from "../kill";
import { STACK, awaitBuilt, cancel, expectNoChanges, on, pulumi, until, up } from "../lab";
import { SiteCopy } from "../site";

const site = new SiteCopy();
const gitOps = new LabGitOps();
/** The requests of the provider, of its Helm and of the plugin `kubernetes` wait on this host. */
const gate = new ApiGate("hv2", "c1");
const ONE = { controllers: 1, workers: 1 };
const PATH = "clusters/crashes";
const MANIFESTS = "clusters/lab/flux-system/gotk-components.yaml";
const REPOSITORY = "platform/trees";
const repository = new PushedRepository(REPOSITORY);

awaitBuilt("flux");
awaitBuilt("gitea");
// Its webhook is in the cluster.
afterAll(() => gate.remove());
useCluster(site);
beforeAll(async () => {
  await gitOps.serve(GITEA_CHART, makeChart(gitOps.directory, "1.0.0"));
  await gitOps.makeTree();
  const file = join(gitOps.tree, PATH, "config.yaml");
  mkdirSync(join(file, ".."), { recursive: true });
  const metadata = { name: "applied", namespace: "default" };
  writeFileSync(file, JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata }));
  gitOps.commit("an object for Flux");
  await setSecret("giteaPassword", PASSWORD);
  await setSite();
  await up();
  await gate.install();
});
afterAll(async () => {
  await pulumi("config", "rm", "giteaPassword", STACK);
  await gitOps.close();
  repository.remove();
});

interface More {
  /** OWNER/NAME, which is pushed to. */
  repository?: string;
  seeds?: object;
  flux?: object;
}

function setSite({ seeds, ...more }: More = {}): Promise<void> {
  const values = { persistence: { enabled: false } };
  const gitea = { chart: giteaChart(), node: "w1", values };
  const tree = { tree: gitOps.tree, path: PATH, ...more };
  return site.set({ ...clusterSite(ONE), gitops: { ...tree, seeds: { gitea, ...seeds } } });
}

soakTest("the pods of Flux's Deployments become ready with their programs", async () => {
  await apply("c1", readFileSync(join(gitOps.tree, MANIFESTS), "utf8"));
  await kubectl("c1", "-n flux-system wait --for=condition=Available deploy --all --timeout=120s");
  await prepareTrees("c1");
  await withGitea((gitea) => createRepository(gitea, REPOSITORY));
});

soakTest.each(TREE_NAMES)("the reader sees what kustomize-controller applies: %s", async (name) => {
  const directory = join(TREES, name, "tree");
  const programs = recordedPrograms(name);
  const expected = await treeObjects(directory, "cluster", settingsOf(name), programs);
  repository.fill(directory);
  let commit = "";
  await withGitea(async (gitea) => {
    commit = await repository.push(gitea, name);
  });
  await reconcileTree("c1", name, REPOSITORY, commit);
  try {
    await awaitObjects("c1", commit, expected);
  } finally {
    await removeTree("c1");
  }
});

soakTest("a controller's program ends with its pod, and the next pod has its own", async () => {
  const pod =
    "-n flux-system get pod -l app=kustomize-controller -o jsonpath={.items[*].metadata.name}";
  const before = await kubectl("c1", pod);
  await kubectl("c1", `-n flux-system delete pod ${before}`);
  await kubectl(
    "c1",
    "-n flux-system wait --for=condition=Available deploy/kustomize-controller --timeout=60s",
  );
  await until("one program", 30, async () => ((await programs()) === 1 ? true : undefined));
  expect(await kubectl("c1", pod)).not.toBe(before);
});

/** How many processes of kustomize-controller run. */
async function programs(): Promise<number> {
  const hosts = await Promise.all(["hv1", "hv2"].map((host) => on(host, "ps -eo args=")));
  const lines = hosts.join("\n").split("\n");
  return lines.filter((line) => /^\S*\/kustomize-controller /.test(line)).length;
}

interface Passage {
  title: string;
  /** Requests that change the cluster, or that open a connection to Gitea, in their order. */
  steps: string[];
  /** `name`: no other row has it. */
  site: (name: string) => More;
  expectRight: (name: string) => Promise<void>;
}

const RECORD = "secrets sh.helm.release.v1.";

const SEED: Passage = {
  title: "an add-on is installed",
  steps: [
    "CREATE namespaces",
    `CREATE ${RECORD}`,
    `UPDATE ${RECORD}`,
    // Flux gets the fields.
    "UPDATE configmaps",
  ],
  site: (name) => {
    const release = { chart: servedChart("demo", "1.0.0"), namespace: name, releaseName: name };
    return { seeds: { rookCeph: { releases: [release] } } };
  },
  async expectRight(name) {
    const records = await kubectl("c1", `-n ${name} get secrets -l owner=helm -o json`);
    const statuses = [...records.matchAll(/"status": "([a-z-]+)"/g)].map(([, status]) => status);
    expect(statuses.filter((status) => status === "deployed")).toHaveLength(1);
    expect(statuses.filter((status) => status?.startsWith("pending"))).toEqual([]);
    await kubectl("c1", `-n ${name} wait --for=condition=Available deploy/${name} --timeout=5s`);
    const get = `-n ${name} get configmap ${name} --show-managed-fields -o yaml`;
    expect(await kubectl("c1", get)).toContain("manager: helm-controller");
  },
};

const CONNECTION = "CONNECT pods/portforward";

const PUSH: Passage = {
  title: "the tree is pushed",
  steps: [CONNECTION, CONNECTION, CONNECTION],
  site: (name) => ({ repository: `${name}/site` }),
  expectRight: (name) =>
    withGitea(async ({ url, run }) => {
      const heads = await run("git", "ls-remote", "--heads", `${url}/${name}/site.git`);
      expect(heads.split(/\s/)[0]).toBe(gitOps.git("rev-parse", "HEAD"));
    }),
};

const HAND_OVER: Passage = {
  title: "the cluster is handed over",
  steps: [
    "CREATE namespaces flux-system",
    "CREATE customresourcedefinitions",
    "CREATE deployments",
    "CREATE configmaps cluster-settings",
    "CREATE gitrepositories",
    "CREATE kustomizations",
    "UPDATE gitrepositories",
    "UPDATE kustomizations",
  ],
  site: () => ({
    repository: "platform/site",
    flux: { manifests: MANIFESTS },
  }),
  async expectRight() {
    const path = "{.status.lastAppliedRevision}";
    const get = `-n flux-system get kustomization flux-system -o jsonpath=${path}`;
    expect(await kubectl("c1", get)).toBe(`main@sha1:${gitOps.git("rev-parse", "HEAD")}`);
    await kubectl("c1", "get configmap applied");
  },
};

/** Its controllers first, so that nothing is pruned. */
async function removeFlux(): Promise<void> {
  const kinds = "gitrepositories,kustomizations";
  await on(
    "c1",
    `k() { k0s kubectl "$@"; }
     k get namespace flux-system >/dev/null 2>&1 || exit 0
     k -n flux-system delete deployments --all
     k -n flux-system wait --for=delete pods --all --timeout=60s
     for one in $(k -n flux-system get ${kinds} -o name 2>/dev/null); do
       k -n flux-system patch $one --type=merge -p '{"metadata":{"finalizers":null}}'
     done
     k delete namespace flux-system
     k delete $(k get customresourcedefinitions -o name | grep fluxcd.io)`,
  );
}

const rowsOf = (passage: Passage) =>
  passage.steps.map((step, index) => {
    const number = passage.steps.slice(0, index + 1).filter((one) => one === step).length;
    return { passage, step, number, title: passage.title };
  });

const rows = [SEED, PUSH, HAND_OVER].flatMap((one) => sample(one.title, rowsOf(one), 1));

let count = 0;

soakTest.each(rows)(
  `$title: the provider is killed at "$step" $number (${SELECTION})`,
  async ({ passage, step, number }) => {
    const name = `row-${++count}`;
    await removeFlux();
    await setSite(passage.site(name));
    await gate.stopAt(number, step);
    const running = startUp();
    if (!(await gate.reached(running))) {
      throw new Error(`the run did not reach its step:\n${(await running.ended).text}`);
    }
    await gone(signal(running, PROVIDER, "SIGKILL"));
    expect((await running.ended).code).not.toBe(0);
    await gate.open();
    await cancel();
    await up();
    await passage.expectRight(name);
    await expectNoChanges();
  },
);
