/** The remedies and procedures of GitOps, each followed to an empty preview. */
import type { GiteaProgram } from "../../lab/gitea/program";
import { ensureAddOn, ensureK0s } from "../../lab/kubernetes/ensure";
import { followProcedure, followRemedy } from "../remedies/follow";
import type { Step } from "../remedies/follow";
import { soakDescribe } from "../selection";
import { MANIFESTS, PASSWORD, commandsOf, startPlatform } from "./gitops/platform";
import type { Platform, Site } from "./gitops/platform";
import { until } from "./seeds";

const BUILD_TIMEOUT_MS = 7_200_000;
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

/** Commands of a guide as steps. Each line `pulumi up` applies the site. */
const stepsOf = (commands: string, site: Site): Step<Site>[] =>
  commands.split(/^ *(pulumi up)$/m).map((part) => (part === "pulumi up" ? site : byHand(part)));

const seedsOn = (node: string, timeout = "5m"): object => ({
  ...SEEDS,
  gitea: { chart: platform.chart, node, timeout },
});
const withFlux = (): Site => ({
  ...TREE,
  repository: "platform/cluster",
  flux: { manifests: MANIFESTS },
  seeds: seedsOn("kw1"),
});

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

  test("gets a new age key", async () => {
    const [both = "", encrypt = "", remove = ""] = commandsOf(
      "operations",
      "The age key of the GitOps tree",
    );
    const recipient = "$(age-keygen -y ~/.config/sops/age/new.agekey)";
    await followProcedure(platform.operator, [
      ...stepsOf(both, site),
      byHand(`sed -i "s/age1.*/${recipient}/" gitops/.sops.yaml`),
      ...stepsOf(encrypt.replace(" FILE", " apps/token.sops.yaml"), site),
      expectApplied,
      ...stepsOf(remove, site),
      byHand(`kubectl -n hello delete secret token; echo >>gitops/apps/hello.yaml; ${COMMIT}`),
      site,
    ]);
    const key = "kubectl -n flux-system get secret sops-age -o 'jsonpath={.data.age\\.agekey}'";
    expect(atob(await sh(key))).toBe(await sh("cat ~/.config/sops/age/age.agekey"));
  });
});
