/** The remedies and procedures of GitOps, each followed to an empty preview. */
import { join } from "node:path";
import { stringify } from "yaml";
import { REQUESTED_AT } from "../../src/clients/flux/fluxObjects";
import type { GiteaProgram } from "../../dev/lab/gitea/program";
import { ensureAddOn, ensureK0s } from "../../dev/lab/kubernetes/ensure";
import { followProcedure, followRemedy } from "../remedies/follow";
import type { Step } from "../remedies/follow";
import { soakDescribe } from "../selection";
import { MANIFESTS, PASSWORD, commandsOf, startPlatform } from "./gitops/platform";
import type { Platform, Site } from "./gitops/platform";
import { prepareGitea, startGitea } from "./gitops/pods";
import { definitionOf } from "./kinds";
import { until } from "./seeds";

const BUILD_TIMEOUT_MS = 7_200_000;
const KEEP = "kustomize.toolkit.fluxcd.io/prune";
const SKIP = { skip: true };
const SEEDS = { cilium: SKIP, openebs: { helmRelease: "openebs/openebs" }, rookCeph: SKIP };
const TREE = { tree: "gitops", path: "clusters/lab" };

jest.setTimeout(600_000);

let platform: Platform;

async function start(): Promise<void> {
  await Promise.all([ensureK0s(), ensureAddOn("flux"), ensureAddOn("gitea")]);
  platform = await startPlatform();
}

const sh = (script: string): Promise<string> => platform.sh(script);
const byHand = (script: string) => (): Promise<string> => sh(script);
const setPassword = (text: string): Step<Site> =>
  byHand(`printf ${text} | pulumi config set --secret giteaPassword`);
const COMMIT = "git add --all && git commit --allow-empty -m Change";

/** Commands of a guide as steps. Each line with `up` applies the site. */
const stepsOf = (commands: string, site: Site): Step<Site>[] =>
  commands
    .split(/^ *npx pulumi-microvm (up)$/m)
    .map((part) => (part === "up" ? site : byHand(part)));

const seedsOn = (node: string): object => ({
  ...SEEDS,
  gitea: { chart: platform.chart, node, timeout: "5m" },
});
const withFlux = (): Site => ({
  ...TREE,
  repository: "platform/cluster",
  flux: { manifests: MANIFESTS },
  seeds: seedsOn("kw1"),
});

const untilShown = (object: string, text: string): Promise<void> =>
  until(async () => (await sh(`kubectl get ${object} -o yaml || true`)).includes(text));

/** Of objects that Flux manages, and of Flux itself. */
const uids = (): Promise<string> =>
  sh(`kubectl get -o jsonpath={..metadata.uid} crd/helmreleases.helm.toolkit.fluxcd.io
    kubectl get -o jsonpath={..metadata.uid} deployments -A -l 'app!=gitea'`);

/** Flux has applied the checked-out commit, also its encrypted Secret. */
async function expectApplied(): Promise<void> {
  const head = (await sh("git rev-parse HEAD")).trim();
  const get = "kubectl -n flux-system get kustomizations -o jsonpath={..lastAppliedRevision}";
  await until(async () => (await sh(get)).split(head).length === 4);
  expect(await sh("kubectl -n hello get secret token -o jsonpath={.data.a}")).toBe(btoa("b"));
}

async function post({ url }: GiteaProgram, path: string, body: object): Promise<void> {
  const password = await sh("cat ~/config/giteaPassword");
  const login = `Basic ${btoa(`gitops:${password}`)}`;
  const headers = { Authorization: login, "Content-Type": "application/json" };
  const request = { method: "POST", headers, body: JSON.stringify(body) };
  expect(await fetch(`${url}/api/v1/${path}`, request)).toMatchObject({ ok: true });
}

soakDescribe("a cluster with Gitea and Flux", () => {
  /** As the last test has left it. */
  let site: Site;
  const changed = (more: Site): Site => (site = { ...site, ...more });

  beforeAll(async () => {
    await start();
    await platform.operator.up((site = withFlux()));
  }, BUILD_TIMEOUT_MS);
  afterAll(() => platform.stop());
  afterEach(expectApplied);

  test("gets another owner of its repository", async () => {
    const user = { username: "other", email: "other@example.org", password: PASSWORD };
    await post(platform.pods.gitea, "admin/users", user);
    await sh(COMMIT);
    await followRemedy(platform.operator, {
      refused: { ...site, repository: "other/cluster" },
      says: ["is not an organization that gitops owns", "set another owner in gitops.repository"],
      steps: [changed({ repository: "ours/cluster" })],
    });
  });

  test("follows the branch that is checked out", async () => {
    await sh(`git switch --create next && ${COMMIT}`);
    await followRemedy(platform.operator, {
      refused: site,
      says: ["its branch next is checked out", "or change gitops.branch"],
      steps: [changed({ branch: "next" })],
    });
  });

  test("gets a new password of Gitea", async () => {
    await followProcedure(platform.operator, [setPassword("second-password"), site]);
    await sh(`date >file; ${COMMIT}`);
    await platform.operator.up(site);
  });

  test("gets a new password of Gitea without a repository", async () => {
    const { operator, pods } = platform;
    const alone = { ...TREE, seeds: site["seeds"] };
    await followProcedure(operator, [
      setPassword("third-password"),
      alone,
      byHand("kubectl -n gitea rollout restart deployment gitea"),
      byHand("kubectl -n gitea rollout status deployment gitea"),
      () => post(pods.gitea, "orgs", { username: "third" }),
    ]);
    await operator.up(site);
  });

  test("gets a new age key", async () => {
    const [both = "", encrypt = "", remove = ""] = commandsOf(
      "operations",
      "The age key of the GitOps tree",
    );
    const recipient = "$(age-keygen -y ~/.config/sops/age/new.agekey)";
    const devShell = "export SOPS_AGE_KEY_FILE=~/.config/sops/age/PROJECT.agekey\n";
    await followProcedure(platform.operator, [
      ...stepsOf(both, site),
      byHand(`sed -i "s/age1.*/${recipient}/" gitops/.sops.yaml`),
      ...stepsOf(devShell + encrypt.replace(" FILE", " apps/token.sops.yaml"), site),
      expectApplied,
      ...stepsOf(remove, site),
      byHand(`kubectl -n hello delete secret token; echo >>gitops/apps/hello.yaml; ${COMMIT}`),
      site,
    ]);
    const key = "kubectl -n flux-system get secret sops-age -o 'jsonpath={.data.age\\.agekey}'";
    expect(atob(await sh(key))).toBe(await sh("cat ~/.config/sops/age/PROJECT.agekey"));
  });

  test("gets a new volume of Gitea after its hypervisor is forgotten", async () => {
    const { operator, pods, forgotten } = platform;
    pods.lostNodes.add("kw1");
    forgotten.add("kw1");
    await untilShown("-n gitea deployment gitea", 'status: "False"');
    await sh(`date >lost; ${COMMIT}`);
    changed({ seeds: seedsOn("kw2") });
    expect(await platform.warningsOf(site)).toMatch("gitea gets a new, empty volume on kw2");
    await followProcedure(operator, [site]);
  });

  test("keeps its releases if a push by hand lacks the manifests of Flux", async () => {
    const { operator, write, pods } = platform;
    const remote = pods.gitea.url.replace("//", "//gitops:$(cat ~/config/giteaPassword)@");
    const push = `git push ${remote}/${String(site["repository"])}.git HEAD`;
    const kept = (): Promise<string> =>
      sh(`kubectl get helmreleases,kustomizations -A -o jsonpath={..uid}{..deletionTimestamp}
        kubectl get namespace flux-system -o jsonpath={.status.phase}`);
    const before = await kept();
    write(`site/gitops/${MANIFESTS}`, "{ apiVersion: v1, kind: Namespace, metadata: { name: a } }");
    await sh(`${COMMIT} && ${push}
      kubectl -n flux-system annotate --overwrite gitrepository flux-system ${REQUESTED_AT}=now`);
    await until(async () => (await sh("kubectl -n flux-system get deployments -o name")) === "");
    expect(await kept()).toBe(before);
    await followProcedure(operator, [byHand(`git revert --no-edit HEAD && ${push}`), site]);
    expect(await kept()).toBe(before);
  });

  test("replaces the manifests of Flux with the flux-operator", async () => {
    const { operator, write, pods } = platform;
    const before = await uids();
    const kind = { group: "fluxcd.controlplane.io", version: "v1", kind: "FluxInstance" };
    const metadata = { name: "flux", namespace: "flux-system" };
    const instance = { apiVersion: `${kind.group}/v1`, kind: kind.kind, metadata, spec: {} };
    const objects = [definitionOf(kind), instance].map((one) => stringify(one)).join("---\n");
    const replace = (): Promise<string> => {
      write(`site/gitops/${MANIFESTS}`, objects);
      return sh(COMMIT);
    };
    const remote = pods.gitea.url.replace("//", "//gitops:$(cat ~/config/giteaPassword)@");
    await replace();
    await followRemedy(operator, {
      refused: site,
      says: ["Flux would delete this object", "docs/gitops.md#upgrade-flux"],
      steps: [
        byHand(`git reset --hard HEAD^
          kubectl annotate --local -o yaml -f gitops/${MANIFESTS} ${KEEP}=disabled >~/kept
          mv ~/kept gitops/${MANIFESTS} && ${COMMIT}
          git push ${remote}/${String(site["repository"])}.git`),
        () => untilShown("-n flux-system deployment helm-controller", KEEP),
        replace,
        site,
      ],
    });
    await sh("kubectl -n flux-system get fluxinstance flux");
    expect(await uids()).toBe(before);
  });
});

soakDescribe("a cluster without Flux", () => {
  let other: GiteaProgram;

  beforeAll(async () => {
    await start();
    other = await prepareGitea(join(platform.home, "other"));
    await startGitea(other, PASSWORD);
  }, BUILD_TIMEOUT_MS);
  afterAll(() => other.stop().finally(platform.stop));

  const SYNC = "gitops/clusters/lab/flux-system/gotk-sync.yaml";
  const PUSH = `${COMMIT} && git push`;

  /** What `flux bootstrap` commits and applies. The lab does not have that program. */
  async function bootstrap(): Promise<void> {
    await post(other, "user/repos", { name: "cluster" });
    const url = `${other.url}/gitops/cluster.git`;
    const metadata = { name: "flux-system", namespace: "flux-system" };
    const sourceRef = { kind: "GitRepository", name: "flux-system" };
    const objects = [
      ["source", "GitRepository", { url, ref: { branch: "main" } }],
      ["kustomize", "Kustomization", { path: "./gitops/clusters/lab", prune: true, sourceRef }],
    ] as const;
    const texts = objects.map(([group, kind, spec]) => {
      const apiVersion = `${group}.toolkit.fluxcd.io/v1`;
      return stringify({ apiVersion, kind, metadata, spec: { interval: "5s", ...spec } });
    });
    platform.write(`site/${SYNC}`, texts.join("---\n"));
    await sh(`git remote set-url origin ${url.replace("//", `//gitops:${PASSWORD}@`)} && ${PUSH}
      kubectl apply --server-side -f gitops/${MANIFESTS}
      kubectl wait --for=condition=Established crd --all
      kubectl apply --server-side -f ${SYNC}`);
  }

  test("gets Flux from another Git server, and then moves to Gitea", async () => {
    const { operator } = platform;
    const [objects = ""] = commandsOf("gitops", "Flux with another Git server");
    await followProcedure(operator, [
      { ...TREE, seeds: SEEDS },
      byHand(objects),
      bootstrap,
      expectApplied,
      byHand("kubectl -n openebs wait --for=condition=Ready helmrelease/openebs --timeout=60s"),
    ]);
    expect(await sh("helm -n openebs history openebs -o json")).toMatch('"revision":2');

    const before = await uids();
    expect(await operator.refusal(withFlux())).toMatch("first push it with the annotation");
    await sh(`git rm ${SYNC} && ${COMMIT}`);
    await followRemedy(operator, {
      refused: withFlux(),
      says: [`lacks the annotation ${KEEP}`, "Push the annotation before you remove"],
      steps: [
        byHand(`git reset --hard HEAD^
          kubectl annotate --local -o yaml -f ${SYNC} ${KEEP}=disabled >~/kept
          mv ~/kept ${SYNC} && ${PUSH}`),
        () => untilShown("-n flux-system kustomization flux-system", KEEP),
        byHand(`git rm ${SYNC} && ${PUSH}`),
        withFlux(),
        () => other.stop(),
        byHand(`date >file; ${COMMIT}`),
        withFlux(),
      ],
    });
    await expectApplied();
    expect(await uids()).toBe(before);
  });
});
