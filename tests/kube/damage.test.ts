/** Add-ons and Flux with missing objects, failing pods, and changes that the API would refuse. */
import { X509Certificate } from "node:crypto";
import { renameSync } from "node:fs";
import { join } from "node:path";
import { errorText } from "../../src/base/errors";
import { sha256 } from "../../src/base/hash";
import { kustomizationPath } from "../../src/clients/flux/fluxObjects";
import { freePorts } from "../../dev/lab/machines/freePorts";
import { ensureAddOn } from "../../dev/lab/kubernetes/ensure";
import type { Program } from "../scripts/stack";
import { soakDescribe, soakTest } from "../selection";
import { identity } from "../unit/clients/kube/apiServer";
import { serveCharts } from "./addOns/charts";
import { startHarness } from "./addOns/harness";
import type { Harness } from "./addOns/harness";
import { settle } from "./cluster";
import { definitionOf, makeKind } from "./kinds";
import { policy, webhook } from "./refusals";
import { until } from "./seeds";

const BUILD_TIMEOUT_MS = 7_200_000;
const CANARY = "Hunter2 canary";

const workload = (kind: string, name: string, namespace: string, app = name): string => `---
apiVersion: apps/v1
kind: ${kind}
metadata: { name: ${name}, namespace: ${namespace}, labels: { app.kubernetes.io/part-of: flux } }
spec:
  selector: { matchLabels: { app: ${app} } }
  template:
    metadata: { labels: { app: ${app} } }
    spec:
      automountServiceAccountToken: no
      containers: [{ name: main, image: example.com/main }]
      volumes: [{ name: key, secret: { secretName: web, defaultMode: 0400 } }]
`;
const object = (apiVersion: string, kind: string, metadata: string, rest = ""): string =>
  `---\napiVersion: ${apiVersion}\nkind: ${kind}\nmetadata: { ${metadata} }\n${rest}\n`;

const RBAC = "rbac.authorization.k8s.io/v1";
const CHART = [
  workload("Deployment", "web", "{{ .Release.Namespace }}", "{{ .Values.app }}"),
  workload("DaemonSet", "agent", "{{ .Release.Namespace }}"),
  object("v1", "Service", "name: web", "spec: { ports: [{ port: {{ .Values.port }} }] }"),
  object("v1", "ConfigMap", "name: web, labels: { note: {{ .Values.note }} }"),
  object("v1", "Secret", "name: web", "stringData: { key: k{{ randAlpha 9 }} }"),
  object(RBAC, "ClusterRole", 'name: "web:{{ .Release.Name }}"'),
  object(
    "batch/v1",
    "Job",
    "name: once",
    "spec: { template: { spec: { restartPolicy: Never, containers: [{ name: a, image: a }] } } }",
  ),
  "{{ if .Values.size }}\n",
  object(
    "v1",
    "PersistentVolumeClaim",
    "name: data",
    `spec:
  accessModes: [ReadWriteOnce]
  storageClassName: {{ .Values.class }}
  resources: { requests: { storage: {{ .Values.size }} } }`,
  ),
  "{{ end }}\n",
  object("v1", "ConfigMap", "name: hook, annotations: { helm.sh/hook: {{ .Values.hook }} }"),
].join("");
const VALUES = { app: "web", port: 80, note: "a", size: "2Gi", class: "a", hook: "post-install" };

let harness: Harness;

beforeAll(async () => {
  await ensureAddOn("flux");
  harness = await startHarness();
  harness.write("web/Chart.yaml", "{ apiVersion: v2, name: web, version: 1.0.0 }");
  harness.write("web/templates/all.yaml", CHART);
}, BUILD_TIMEOUT_MS);
afterAll(() => harness.stop());

const sh = (script: string): Promise<string> => harness.sh(script);

function seed(name: string, values = {}, more = {}): Program {
  const chart = { kind: "path", path: join(harness.home, "web"), name: "web", version: "1.0.0" };
  const names = { releaseName: name, namespace: name, storageNamespace: name };
  const text = JSON.stringify({ ...VALUES, ...values });
  return { [`Seed ${name}`]: { cluster: "production", ...names, chart, values: text, ...more } };
}

/** All that a preview with a refresh says. */
async function preview(program: Program): Promise<string> {
  const { stack } = harness;
  stack.warnings.length = 0;
  await stack.refresh();
  await stack.dryRun(program);
  return stack.warnings.join("\n");
}

const refusal = (program: Program): Promise<string> =>
  preview(program).then(() => "accepted", errorText);

/** After one `up`, the preview is empty and silent. */
async function converge(program: Program): Promise<void> {
  await harness.stack.up(program);
  expect(await preview(program)).toBe("");
  expect(harness.stack.pending(program)).toEqual([]);
}

describe("a release of Pulumi", () => {
  beforeAll(() => converge(seed("a")));

  soakTest("gets its missing objects back as they were, without a new revision", async () => {
    const all = "deploy/web ds/agent cm/web secret/web clusterrole/web:a";
    // `..` visits the keys of an object in a random order. The lab writes each status as "unknown".
    const fields =
      "{range .items[*]}{.spec}{.data}{.metadata.labels}{.metadata.annotations}" +
      '{.metadata.managedFields[?(@.manager!="unknown")].manager}{end}';
    const content = () => sh(`kubectl -n a get ${all} -o 'jsonpath=${fields}'`);
    const before = await content();
    await sh(`kubectl -n a delete ${all} service/web`);
    const said = await preview(seed("a"));
    const names =
      "Secret a/web, ConfigMap a/web, ClusterRole web:a, Service a/web, DaemonSet a/agent, " +
      "Deployment a/web";
    expect(said).toContain(`a: ${names} are missing`);
    expect(said).toContain(`restores ${names} from revision 1`);
    await converge(seed("a"));
    expect(await content()).toBe(before);
    expect(harness.stack.state.get("Seed a")?.outputs).toMatchObject({ revision: 1 });
  });

  soakTest("does not miss a Job, a hook, or an object without Helm's label", async () => {
    await sh(`kubectl -n a delete job/once cm/hook
      kubectl -n a label service web app.kubernetes.io/managed-by-`);
    expect(await preview(seed("a"))).toBe("");
  });

  soakTest("is scaled up again", async () => {
    await sh("kubectl -n a scale deployment web --replicas=0");
    expect(await preview(seed("a"))).toContain("Deployment a/web is scaled to 0");
    await converge(seed("a"));
  });

  test("says that a deleted claim comes back empty", async () => {
    await sh("kubectl -n a delete pvc data --wait=false");
    expect(await preview(seed("a"))).toContain("a/data goes with its data when its pod ends");
    // As the controller manager does when no pod uses it.
    await sh(`kubectl -n a patch pvc data -p '{"metadata":{"finalizers":null}}'`);
    expect(await preview(seed("a"))).toContain("PersistentVolumeClaim a/data comes back empty");
    await converge(seed("a"));
  });

  soakTest("names a failing pod with its cause, until it runs", async () => {
    const { cluster } = harness;
    const path = "/apis/apps/v1/namespaces/a/deployments/web";
    await sh("kubectl -n a run web-1 --image=a --labels=app=web");
    const state = { waiting: { reason: "CrashLoopBackOff" } };
    await cluster.request("PATCH", "/api/v1/namespaces/a/pods/web-1/status", {
      status: { containerStatuses: [{ name: "web-1", state }] },
    });
    const status = { readyReplicas: 0, availableReplicas: 0 };
    await cluster.request("PATCH", `${path}/status`, { status });
    expect(await preview(seed("a"))).toMatch(
      /^a is not ready: Deployment a\/web: 0 of 1 .*\n.*web-1.*CrashLoopBackOff\n.*kubectl -n a/,
    );
    await settle(cluster, path);
    await converge(seed("a"));
  });

  test.each([{ size: "1Gi" }, { size: "3Gi" }, { class: "b" }])(
    "cannot change its claim to %j",
    async (values) => {
      const status = { phase: "Bound", capacity: { storage: "2Gi" } };
      const path = "/api/v1/namespaces/a/persistentvolumeclaims/data/status";
      await harness.cluster.request("PATCH", path, { status });
      expect(await refusal(seed("a", values))).toMatch(
        /^a: Kubernetes would refuse PersistentVolumeClaim a\/data: .*\n {2}Set the previous size/,
      );
      await converge(seed("a"));
    },
  );

  test("changes an immutable field after the object is deleted", async () => {
    const hooked = seed("a", { app: "b", hook: "pre-upgrade" });
    expect(await preview(hooked)).toContain("may refuse Deployment a/web");
    expect(await refusal(seed("a", { app: "b" }))).toMatch(
      /Deployment a\/web: spec.selector: Invalid value: field is immutable\n.*delete it/,
    );
    await sh("kubectl -n a delete deployment web");
    expect(await refusal(seed("a", { app: "b" }))).toBe("accepted");
    await converge(seed("a", { app: "b" }));
  });

  soakTest("is refused by a policy, but not by a webhook that may come back", async () => {
    const changed = seed("a", { app: "b", note: "b", port: 81 });
    await policy.add(harness.cluster, "a");
    expect(await refusal(changed)).toMatch(/would refuse ConfigMap a\/web: .*need an owner/);
    await policy.remove(harness.cluster, "a");
    const [port = 0] = await freePorts(1);
    const silent = webhook(port);
    await silent.add(harness.cluster, "a");
    expect(await preview(changed)).toMatch(/may refuse ConfigMap[^]*webhook .* does not answer/);
    await silent.remove(harness.cluster, "a");
    expect(await preview(changed)).not.toContain("refuse");
    await converge(changed);
  });

  test("warns before an upgrade deletes its claim", async () => {
    const changed = seed("a", { app: "b", size: "" });
    expect(await preview(changed)).toMatch(/with their data\n {2}- PersistentVolumeClaim a\/data/);
    await sh("kubectl -n a annotate pvc data helm.sh/resource-policy=keep");
    await converge(changed);
    expect(await sh("kubectl -n a get pvc data -o yaml")).not.toContain("deletionTimestamp");
  });

  soakTest("stays without its seed, and is installed again only if it is gone", async () => {
    const program = seed("a", { app: "b", size: "" });
    await harness.stack.destroy();
    expect(harness.stack.warnings.at(-1)).toContain("it is not uninstalled");
    expect(await preview(program)).toContain("is installed already");
    await converge(program);
    await sh("helm -n a uninstall a");
    expect(await preview(program)).toMatch(/no longer installed[^]*will be installed/);
    await converge(program);
  });
});

test("invalid values are refused before the namespace exists, and are not quoted", async () => {
  const said = await refusal(seed("b", { note: CANARY, port: CANARY }));
  expect(said).toMatch(/ConfigMap b\/web: metadata.labels: [^]*Service b\/web: [^]*Correct the/);
  expect(said).not.toContain(CANARY);
  expect(await preview(seed("b"))).not.toContain("refuse");
  expect(await sh("kubectl get namespaces,configmaps -o name")).not.toMatch(/\/(b|web)$/m);
});

soakDescribe("Flux's manifests", () => {
  const group = "example.org";
  function flux(app?: string): Program {
    const text = [
      object("v1", "Namespace", "name: flux-system"),
      `---\n${JSON.stringify(definitionOf({ group, version: "v1", kind: "Thing" }))}\n`,
      object(`${group}/v1`, "Thing", "name: thing, namespace: flux-system"),
      object(RBAC, "ClusterRole", "name: crd-controller"),
      workload("Deployment", "source-controller", "flux-system", app),
      workload("Deployment", "helm-controller", "flux-system"),
    ].join("");
    harness.write("flux.yaml", text);
    const caFingerprint = new X509Certificate(identity.ca).fingerprint256;
    const file = { manifests: join(harness.home, "flux.yaml"), digest: sha256(text) };
    return { "FluxControllers flux": { namespace: "flux-system", ...file, caFingerprint } };
  }
  const kubectl = (args: string) => sh(`kubectl -n flux-system ${args}`);

  async function damageAndRestore(): Promise<void> {
    await kubectl("delete clusterrole crd-controller");
    await kubectl("scale deployment source-controller --replicas=0");
    expect(await preview(flux("b"))).toMatch(
      /restores ClusterRole crd-controller, Deployment flux-system\/source-controller$/,
    );
    await converge(flux("b"));
  }

  test("may create their namespace and kinds, but not change a selector", async () => {
    expect(await preview(flux())).toBe("");
    await converge(flux());
    expect(await refusal(flux("b"))).toMatch(/^Flux: .*source-controller: .*immutable/);
    await kubectl("delete deployment source-controller");
    await converge(flux("b"));
  });

  test("are restored", damageAndRestore);

  test("are restored if another machine has recorded their path", async () => {
    const program = flux("b");
    const manifests = join(harness.home, "moved.yaml");
    renameSync(join(harness.home, "flux.yaml"), manifests);
    await kubectl("scale deployment source-controller --replicas=0");
    const moved = { "FluxControllers flux": { ...program["FluxControllers flux"], manifests } };
    expect(await preview(moved)).toContain("source-controller is scaled to 0");
    await converge(flux("b"));
  });

  test("are restored after the hand-over too, except what Flux has removed", async () => {
    const group = "kustomize.toolkit.fluxcd.io";
    await makeKind(harness.cluster, { group, version: "v1", kind: "Kustomization" });
    await kubectl(`create -f - <<EOF\n${object(`${group}/v1`, "Kustomization", "name: root")}EOF`);
    const hasApplied = (...ids: string[]) =>
      harness.cluster.request("PATCH", `${kustomizationPath("flux-system", "root")}/status`, {
        status: { inventory: { entries: ids.map((id) => ({ id })) } },
      });
    await kubectl(`label deployments --all ${group}/name=root ${group}/namespace=flux-system`);
    await kubectl("delete deployment helm-controller");
    await hasApplied("flux-system_helm-controller_apps_Deployment");
    expect(await preview(flux("b"))).toMatch(/helm-controller is missing\n {2}Flux restores/);
    await hasApplied("_crd-controller_rbac.authorization.k8s.io_ClusterRole");
    await damageAndRestore();
    expect(await kubectl("get deployments")).not.toContain("helm-controller");
    await sh(`kubectl delete crd kustomizations.${group}`);
  });
});

soakTest("a release of Flux is restored by the printed command, and does not stay", async () => {
  const charts = await serveCharts(harness);
  try {
    const chart = { kind: "repository", url: charts.url, name: "cilium", version: "1.20.0" };
    const program = seed("c", {}, { chart, values: "{}" });
    await converge(program);
    await harness.startFlux();
    const source = `spec: { url: "${charts.url}" }`;
    const of = "chart: cilium, version: 1.20.0, sourceRef: { kind: HelmRepository, name: c }";
    const release = `spec: { interval: 1h, chart: { spec: { ${of} } } }`;
    harness.write(
      "release.yaml",
      object("source.toolkit.fluxcd.io/v1", "HelmRepository", "name: c", source) +
        object("helm.toolkit.fluxcd.io/v2", "HelmRelease", "name: c", release),
    );
    await sh("kubectl -n c create -f release.yaml");
    await harness.awaitReleases();
    await harness.stack.refresh();
    await sh("kubectl -n c delete daemonset c");
    const [fault = "", commands = ""] = (await preview(program)).split("Run:");
    expect(fault).toContain("DaemonSet c/c is missing");
    expect(harness.stack.pending(program)).toEqual([]);
    await sh(`${commands}\nkubectl -n c wait --for=create daemonset/c --timeout=1m`);
    await until(async () => (await preview(program)) === "");

    await harness.stack.destroy();
    expect(harness.stack.warnings.join()).toContain("Flux prunes and uninstalls it");
    await sh("kubectl -n c delete helmrelease c");
    expect(await sh("kubectl -n c get daemonsets -o name")).toBe("");
  } finally {
    charts.stop();
  }
});
