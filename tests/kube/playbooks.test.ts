/** Repositories with submodules and a bootstrap of their own, with the real Gitea and Flux. */
import { createHash, createHmac } from "node:crypto";
import { appendFileSync, mkdirSync, renameSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { parseGoYaml } from "../../src/gitops/tree/goYaml";
import { mapAt, textAt } from "../../src/gitops/tree/json";
import { run } from "../../dev/support/command";
import { freePorts } from "../../dev/lab/machines/freePorts";
import { ensureAddOn, ensureK0s } from "../../dev/lab/kubernetes/ensure";
import * as playbooks from "../playbookRepository";
import { followRemedy } from "../remedies/follow";
import { soakDescribe } from "../selection";
import { MANIFESTS, startPlatform } from "./gitops/platform";
import type { Platform, Site } from "./gitops/platform";
import { until } from "./seeds";

const { ACCOUNT, CLUSTER, HOOK_TOKEN, MAIL_PASSWORD } = playbooks;
const BUILD_TIMEOUT_MS = 7_200_000;
const COMMIT = "git add --all && git commit --allow-empty -m Change";

jest.setTimeout(600_000);

let platform: Platform;
let site: Site;

async function start(): Promise<void> {
  await Promise.all([ensureK0s(), ensureAddOn("flux"), ensureAddOn("gitea")]);
  platform = await startPlatform();
}

const sh = (script: string): Promise<string> => platform.sh(script);
const get = (object: string, path: string): Promise<string> =>
  sh(`kubectl get ${object} -o 'jsonpath={${path}}'`);

async function converge(): Promise<void> {
  await platform.operator.up(site);
  await platform.operator.expectEmptyPreview(site);
}

async function api(method: string, path: string): Promise<string> {
  const headers = { Authorization: `Basic ${btoa(`${ACCOUNT.username}:${ACCOUNT.password}`)}` };
  const response = await fetch(`${platform.pods.gitea.url}/api/v1/${path}`, { method, headers });
  expect(response.ok).toBe(true);
  return response.text();
}

soakDescribe("a repository of the playbooks", () => {
  let gitea: object;

  beforeAll(async () => {
    await start();
    const { home, chart } = platform;
    await sh("rm ~/config/* ~/.config/sops/age/PROJECT.agekey");
    renameSync(join(home, "site"), join(home, "lab"));
    mkdirSync(join(home, "site"));
    const env = { PATH: process.env["PATH"], HOME: home };
    const tree = { labTree: join(home, "lab", "gitops"), port: 80 };
    await playbooks.writePlaybookRepository(home, tree, (...words) => run(words, { env }));
    process.env["SOPS_AGE_KEY_FILE"] = join(home, "operator.agekey");
    site = playbooks.playbookSite(".", (gitea = { chart, node: "kw1" }));
  }, BUILD_TIMEOUT_MS);
  afterAll(() => platform.stop());

  test("starts Flux without an edit, and without a secret of the stack", async () => {
    const { seeds, flux } = playbooks.playbookSite(".", gitea);
    const listing = (bootstrap: string[]): Site => ({ ...site, flux: { ...flux, bootstrap } });
    for (const [refused, says] of [
      [{ ...site, path: CLUSTER }, "set gitops.path to the directory"],
      [listing(flux.bootstrap.slice(1)), "Secret flux-system/cluster-key; add that file"],
      [listing([...flux.bootstrap, `${CLUSTER}/flux/vars`]), "keep one of the two"],
    ] as const) {
      expect(await platform.operator.refusal(refused)).toContain(says);
    }
    await followRemedy(platform.operator, {
      refused: { ...site, seeds: { ...seeds, gitea } },
      says: ["GitRepository flux-system/ops", "set gitops.seeds.gitea.namespace to git"],
      steps: [site],
    });
    expect(await sh("git status --porcelain; git log --format=%s")).toBe("Site\n");
    expect(await get("configmaps", "..metadata.name")).not.toContain("draft");
    expect(await get("configmap web", ".data.host")).toBe("www.example.org");
    expect(await get("secret mail", ".data.password")).toBe(btoa(MAIL_PASSWORD));
    const controller = "-n flux-system deployment source-controller";
    expect(await get(controller, ".metadata.labels.patched")).toBe("by-the-tree");
    expect(await get("-n flux-system kustomizations", "..metadata.name")).toBe("apps base cluster");
    expect(platform.stack.state.get("FluxHandOver flux")?.outputs["writers"]).toMatchObject({
      "GitRepository flux-system/ops": "kustomize-controller: Kustomization flux-system/cluster",
      "Secret flux-system/cluster-key": "pulumi",
    });
  });

  test("lets Flux change the settings that it has taken over", async () => {
    const file = `${CLUSTER}/flux/vars/cluster-settings.yaml`;
    await sh(`sed -i s/example.org/example.net/ ${file}; ${COMMIT}`);
    await converge();
    const settings = "-n flux-system configmap cluster-settings --show-managed-fields";
    expect(await get(settings, ".data.domain")).toBe("example.net");
    expect(await get(settings, "..manager")).toBe("kustomize-controller");
  });

  test("gets back its Secrets, a submodule and the webhook", async () => {
    const key = await get("-n flux-system secret cluster-key", ".data");
    await sh("kubectl -n flux-system delete secret cluster-key");
    await api("DELETE", "repos/shared/library");
    await api("DELETE", "repos/operator/ops/hooks/1");
    await converge();
    expect(await get("-n flux-system secret cluster-key", ".data")).toBe(key);
    expect(await api("GET", "repos/shared/library/branches")).toContain("pinned/");
    await sh(`kubectl -n git patch secret login -p '{"stringData":{"username":"other"}}'`);
    await converge();
    expect(await get("-n git secret login", ".data.username")).toBe(btoa(ACCOUNT.username));
  });

  test("calls the Receiver after a push, and follows a submodule forth and back", async () => {
    const calls: { url?: string | undefined; isSigned: boolean }[] = [];
    const [port = 0] = await freePorts(1);
    // As Gitea's proxy, it takes the place of the cluster's DNS and of notification-controller.
    const receiver = createServer((request, response) => {
      void text(request).then((body) => {
        const signature = `sha256=${createHmac("sha256", HOOK_TOKEN).update(body).digest("hex")}`;
        const isSigned = request.headers["x-hub-signature-256"] === signature;
        calls.push({ url: request.url, isSigned });
        response.end();
      });
    }).listen(port, "127.0.0.1");
    try {
      const values = parseGoYaml(await sh("helm -n git get values gitea -o yaml"));
      const allowed = textAt(values, "gitea", "config", "webhook", "ALLOWED_HOST_LIST");
      expect(allowed).toMatch(/,[\d.]+\/\d+:80$/);
      const proxy = `PROXY_URL = http://127.0.0.1:${port}\nPROXY_HOSTS = **\n`;
      const settings = `\n[webhook]\nALLOWED_HOST_LIST = ${allowed}\n${proxy}`;
      await platform.pods.gitea.stop();
      appendFileSync(join(platform.home, "gitea", "app.ini"), settings);
      await platform.pods.gitea.start();

      const library = `${playbooks.PLATFORM}/library`;
      await sh(`cd ${library}; sed -i s/www/web/ web.yaml; ${COMMIT}`);
      expect(await platform.operator.refusal(site)).toContain("uncommitted changes");
      await sh(`(cd external/platform; ${COMMIT}); ${COMMIT}`);
      await converge();
      await until(async () => (await get("configmap web", ".data.host")).startsWith("web."));
      await until(() => Promise.resolve(calls.length > 0));
      const digest = createHash("sha256").update(`${HOOK_TOKEN}giteagit`).digest("hex");
      const url = `http://webhook-receiver.flux-system.svc.cluster.local/hook/${digest}`;
      expect(calls).toEqual([{ url, isSigned: true }]);

      await sh("git revert --no-edit HEAD && git submodule update --recursive");
      await converge();
      await until(async () => (await get("configmap web", ".data.host")).startsWith("www."));
    } finally {
      receiver.close();
    }
  });

  test("follows its root Kustomization to another directory", async () => {
    const files = `${CLUSTER}/flux/config/kustomization.yaml`;
    await sh(
      `sed -i 's|}/flux|}/root|' ${files}; git mv ${CLUSTER}/flux ${CLUSTER}/root; ${COMMIT}`,
    );
    const before = site;
    site = mapAt(parseGoYaml(JSON.stringify(site).replaceAll("prod/flux", "prod/root")));
    await converge();
    expect(await get("-n flux-system kustomization cluster", ".spec.path")).toMatch(/root$/);
    await sh("git revert --no-edit HEAD");
    site = before;
    await converge();
  });

  test("pushes no commit with which Flux would delete its root Kustomization", async () => {
    await sh(`sed -i /config/d ${CLUSTER}/flux/kustomization.yaml; ${COMMIT}`);
    await followRemedy(platform.operator, {
      refused: site,
      says: ["the root Kustomization lacks the annotation"],
      steps: [() => sh("git revert --no-edit HEAD"), site],
    });
  });
});

soakDescribe("a tree with a submodule, but without a bootstrap", () => {
  beforeAll(start, BUILD_TIMEOUT_MS);
  afterAll(() => platform.stop());

  test("is read from private repositories, after the one edit that the preview names", async () => {
    await sh(`git init --initial-branch=main ~/extra && cd ~/extra
      kubectl create configmap extra -n default --dry-run=client -o yaml >extra.yaml
      echo 'resources: [extra.yaml]' >kustomization.yaml; ${COMMIT}; cd ~/site
      git -c protocol.file.allow=always submodule add ~/extra extra
      git config --file .gitmodules submodule.extra.url https://git.example.org/a/extra.git
      echo '  - ../../extra' >>gitops/apps/kustomization.yaml; ${COMMIT}`);
    site = {
      ...{ tree: "gitops", path: "clusters/lab", repository: "platform/cluster" },
      flux: { manifests: MANIFESTS },
      seeds: { cilium: { skip: true }, gitea: { chart: platform.chart, node: "kw1" } },
    };
    const edit = `git config --file .gitmodules submodule.extra.url ../extra.git; ${COMMIT}`;
    await followRemedy(platform.operator, {
      refused: site,
      says: ["send Gitea's password to git.example.org", ".gitmodules to ../extra.git"],
      steps: [() => sh(edit), site],
    });
    await until(async () => (await get("configmaps", "..metadata.name")).includes("extra"));
    const anonymous = await fetch(`${platform.pods.gitea.url}/api/v1/repos/platform/extra`);
    expect(anonymous.status).toBe(404);
  });
});
