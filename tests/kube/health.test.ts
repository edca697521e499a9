/** Troubles of the real Flux: what a preview, `up` and `status` say, and their remedies. */
import { parseProviderConfig } from "../../src/base/parseConfig";
import { tabulateStack } from "../../src/commands/status/findings/observedStack";
import { ensureAddOn, ensureK0s } from "../../dev/lab/kubernetes/ensure";
import { StackHosts } from "../../src/commands/stack/stackHosts";
import { soakTest } from "../selection";
import { MANIFESTS, PASSWORD, startPlatform } from "./gitops/platform";
import type { Platform, Site } from "./gitops/platform";
import { until } from "./seeds";

const BUILD_TIMEOUT_MS = 7_200_000;
const SKIP = { skip: true };
const SEEDS = { cilium: SKIP, openebs: { helmRelease: "openebs/openebs" }, rookCeph: SKIP };
const TREE = { tree: "gitops", path: "clusters/lab" };
const COMMIT = "git add --all && git commit -m Change";
const EDIT = `echo '#' >>gitops/apps/hello.yaml && ${COMMIT}`;
const REVERT = "git revert --no-edit HEAD";
const KUBECTL = "kubectl -n flux-system";

jest.setTimeout(300_000);

let platform: Platform;
let site: Site;

beforeAll(async () => {
  await Promise.all([ensureK0s(), ensureAddOn("flux"), ensureAddOn("gitea")]);
  platform = await startPlatform();
  const seeds = { ...SEEDS, gitea: { chart: platform.chart, node: "kw1" } };
  site = { ...TREE, repository: "platform/cluster", flux: { manifests: MANIFESTS }, seeds };
  await up();
}, BUILD_TIMEOUT_MS);
afterAll(() => platform.stop());
afterEach(() => expectStatus(/^$/));

const sh = (script: string): Promise<string> => platform.sh(script);
const remote = (): string =>
  `${platform.pods.gitea.url.replace("//", `//gitops:${PASSWORD}@`)}/platform/cluster.git`;

async function warningsDuring(work: () => Promise<unknown>): Promise<string> {
  platform.stack.warnings.length = 0;
  await work();
  return platform.stack.warnings.join("\n");
}
const up = (): Promise<string> => warningsDuring(() => platform.operator.up(site));
const emptyPreview = (): Promise<string> =>
  warningsDuring(() => platform.operator.expectEmptyPreview(site));

async function status(): Promise<string> {
  const resources = [...platform.stack.state]
    .filter(([key]) => key.startsWith("Flux"))
    .map(([key, recorded]) => {
      const urn = `urn:pulumi:prod::model::microvm:index:${key.replace(" ", "::")}`;
      return { ...recorded, urn, type: `microvm:index:${key.replace(/ .*/, "")}` };
    });
  const stack = { config: parseProviderConfig({ hosts: "{}" }), resources, prefix: "" };
  const hosts = new StackHosts(stack, new AbortController().signal);
  const { reports, others } = tabulateStack(await hosts.observe().finally(() => hosts.close()));
  return [
    ...new Set(reports.map(({ text }) => text)),
    ...others.map((one) => JSON.stringify(one)),
  ].join("\n");
}

async function expectStatus(says: RegExp): Promise<void> {
  let text = "not read";
  await until(async () => says.test((text = await status()))).finally(() => {
    expect(text).toMatch(says);
  });
}

/** What `flux suspend`, `resume` and `reconcile` do. The lab does not have that program. */
const suspend = (object: string, value: true | null): Promise<string> =>
  sh(`${KUBECTL} patch ${object} --field-manager flux --type merge \
    -p '{"spec":{"suspend":${String(value)}}}'`);
const reconcile = (object: string): Promise<string> =>
  sh(`${KUBECTL} annotate --overwrite ${object} reconcile.fluxcd.io/requestedAt=${Date.now()}`);
const SOURCE = "gitrepository/flux-system";

function writeKustomization(name: string, more: object = {}): void {
  const sourceRef = { kind: "GitRepository", name: "flux-system" };
  const spec = { interval: "1h", prune: true, path: `./gitops/${name}`, sourceRef, ...more };
  const kind = { apiVersion: "kustomize.toolkit.fluxcd.io/v1", kind: "Kustomization" };
  const object = { ...kind, metadata: { name, namespace: "flux-system" }, spec };
  platform.write(`site/gitops/infrastructure/${name}.yaml`, JSON.stringify(object));
}
const include = (...names: string[]): Promise<string> =>
  sh(`printf '  - %s.yaml\\n' ${names.join(" ")} >>gitops/infrastructure/kustomization.yaml
    ${COMMIT}`);

soakTest(
  "a replaced age key is refused with the file, until the file has its recipient",
  async () => {
    await sh("age-keygen -o ~/new && pulumi config set --secret ageKey <~/new");
    const recipient = (await sh("age-keygen -y ~/new")).trim();
    const refusal = await platform.operator.refusal(site);
    expect(refusal).toMatch(
      /apps\/token.sops.yaml:\d+ Secret hello\/token: Flux cannot decrypt it/,
    );
    expect(refusal).toMatch(new RegExp(`ageKey has the key of ${recipient}; .* sops updatekeys`));
    await sh(`cd gitops && sed -i s/age1.*/${recipient}/ .sops.yaml
    SOPS_AGE_KEY_FILE=~/.config/sops/age/PROJECT.agekey sops updatekeys --yes apps/token.sops.yaml
    ${COMMIT}`);
    await up();
  },
);

soakTest("for an entry that is renamed without sops, status blames the file", async () => {
  await sh(`sed -i 's/ a: ENC/ renamed: ENC/' gitops/apps/token.sops.yaml && ${COMMIT}`);
  await up();
  await expectStatus(/apps fails: BuildFailed: decryption failed .*token.*\n.*sops edit/);
  await sh(REVERT);
  await up();
});

soakTest("a suspended source or root stops the push, and another suspension is named", async () => {
  const before = await sh(`git ls-remote ${remote()}`);
  await sh(EDIT);
  await suspend(SOURCE, true);
  await expect(platform.warningsOf(site)).rejects.toThrow("flux resume source git flux-system");
  await suspend(SOURCE, null);
  await suspend("ks/flux-system", true);
  expect(await platform.operator.refusal(site)).toMatch("flux resume kustomization flux-system");
  expect(await sh(`git ls-remote ${remote()}`)).toBe(before);
  await suspend("ks/flux-system", null);

  await suspend("ks/apps", true);
  const says =
    /apps is suspended, .*\n +Run flux resume kustomization apps --namespace flux-system/;
  expect(await up()).toMatch(says);
  expect(await status()).toMatch(says);
  await suspend("ks/apps", null);
});

soakTest("a key that was replaced in the cluster is reported", async () => {
  const set = (key: string): Promise<string> =>
    sh(`${KUBECTL} patch secret sops-age -p "data: {age.agekey: $(${key} | base64 -w0)}"`);
  await set("age-keygen");
  await expectStatus(/apps fails: BuildFailed: decryption failed .*token.*\n.*must have a key/);
  await set("cat ~/config/ageKey");
});

soakTest("the checkout differs from the cluster only by commits that change the tree", async () => {
  await sh(`date >notes && ${COMMIT}`);
  expect(await status()).toBe("");
  await sh(EDIT);
  expect(await status()).toMatch(/^The cluster does not run the commit .*\n +Run up\.$/);
  await sh(`git push ${remote()} && git reset --hard HEAD~2`);
  await reconcile(SOURCE);
  await expectStatus(/^The Git server is ahead of the checkout/);
  expect(await emptyPreview()).toMatch(/is ahead of the checkout.*\n +Fetch the branch/);
  await sh(`git pull ${remote()} main`);
});

soakTest("nested Kustomizations that fail, wait or are suspended by the tree", async () => {
  writeKustomization("lost");
  writeKustomization("later", { dependsOn: [{ name: "lost" }] });
  writeKustomization("alone", { dependsOn: [{ name: "nobody" }] });
  writeKustomization("parked", { suspend: true });
  await include("lost", "later", "alone", "parked");
  await expect(up()).rejects.toThrow("spec.path gitops/lost is not a directory");
  await sh(`git push ${remote()}`);
  await reconcile(SOURCE);
  await expectStatus(/lost fails: ArtifactFailed: .*\n.* the files in .\/gitops\/lost/);
  await expectStatus(/later waits for Kustomization flux-system\/lost$/m);
  await expectStatus(/alone waits for .*nobody, which does not exist/);
  await expectStatus(/parked is suspended by the tree.*\n.*remove spec.suspend/);
  await sh(REVERT);
  await up();
});

soakTest("a value that the API server refuses is not repeated", async () => {
  const metadata = { name: "a", namespace: "default", labels: { token: "zq!" } };
  platform.write(
    "site/gitops/bad/map.yaml",
    JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata }),
  );
  writeKustomization("bad");
  await include("bad");
  await sh(`git push ${remote()}`);
  await reconcile(SOURCE);
  await expectStatus(/bad fails: .*Invalid value: a valid label/);
  expect(await status()).not.toContain("zq!");
  await sh(REVERT);
  await up();
});

soakTest("a failed health check is reported also during its retry", async () => {
  const healthChecks = [{ apiVersion: "v1", kind: "ConfigMap", name: "a", namespace: "default" }];
  platform.write("site/gitops/sick/kustomization.yaml", "resources: []\n");
  writeKustomization("sick", { healthChecks, timeout: "30s", retryInterval: "1s" });
  await include("sick");
  await up();
  await expectStatus(/sick fails: HealthCheckFailed: .* tries again\n +Repair the objects/);
  await sh("kubectl -n default create configmap a");
});

soakTest("a root that cannot be built fails the up with its cause", async () => {
  const damaged = "ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:YQ==,type:str]";
  const secret = {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "a", namespace: "default" },
  };
  platform.write(
    "site/gitops/clusters/lab/a.yaml",
    JSON.stringify({ ...secret, stringData: { a: damaged }, sops: { mac: damaged } }),
  );
  await sh(COMMIT);
  expect(await platform.operator.refusal(site)).toMatch(/flux-system fails: BuildFailed.*\n +\w/);
  await sh(REVERT);
  await up();
});

soakTest("a source that cannot fetch", async () => {
  await platform.pods.gitea.stop();
  await reconcile(SOURCE);
  await expectStatus(/^[^\n]*GitRepository flux-system\/flux-system fails: .*\n.*server runs.*$/);
  await platform.pods.gitea.start();
  await reconcile(SOURCE);
});

soakTest("a HelmRelease that fails", async () => {
  await sh(`cd gitops/charts/openebs && echo '{{ fail "no way" }}' >templates/bad.yaml
    sed -i 's/^version: .*/version: 99.0.0/' Chart.yaml && ${COMMIT}`);
  await up();
  await expectStatus(/HelmRelease openebs\/openebs fails: .*no way.*\n +Correct its chart/);
  await sh(REVERT);
  await up();
});

soakTest("a Flux that Pulumi does not manage is reported too", async () => {
  site = { ...TREE, seeds: SEEDS };
  await up();
  await suspend("-n openebs hr/openebs", true);
  await sh(`${EDIT} && ${KUBECTL} scale deployment helm-controller --replicas=0`);
  const said = await emptyPreview();
  expect(said).toMatch("Run flux resume helmrelease openebs --namespace openebs");
  expect(said).toMatch(/does not run the commit .*\n +Push or merge it/);
  const [, scale = "false"] = /is scaled to 0.*\n +Run (.*)\./.exec(said) ?? [];
  await sh(`${scale} && git push ${remote()}`);
  await suspend("-n openebs hr/openebs", null);
  await reconcile(SOURCE);
});
