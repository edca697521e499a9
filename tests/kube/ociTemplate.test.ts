/** An add-on whose HelmRelease states its own OCIRepository, which Flux has since 2.10. */
import { join } from "node:path";
import { stringify } from "yaml";
import { ensureAddOn } from "../../dev/lab/kubernetes/ensure";
import { followProcedure } from "../remedies/follow";
import { soakTest } from "../selection";
import { startHarness } from "./addOns/harness";
import type { Harness } from "./addOns/harness";
import { pushChart } from "./chart";
import { privateRegistry } from "./registry";

const BUILD_TIMEOUT_MS = 7_200_000;
const LOGIN = { username: "ops", password: "of-a-test" };

const workload = (kind: string, name: string, chartLabel: string): string => `---
apiVersion: apps/v1
kind: ${kind}
metadata: { name: ${name} }
spec:
  selector: { matchLabels: { app: ${name} } }
  template:
    metadata: { labels: { app: ${name}, helm.sh/chart: '${chartLabel}' } }
    spec:
      containers: [{ name: main, image: example.com/main }]
`;

/** Pushes the chart, and writes a tree whose HelmRelease names it with a login. */
async function publish({ home, cluster, write }: Harness, host: string): Promise<void> {
  write("chart/Chart.yaml", stringify({ apiVersion: "v2", name: "cilium", version: "1.20.0" }));
  const label = 'cilium-{{ .Chart.Version | replace "+" "_" }}';
  const workloads = [
    workload("DaemonSet", "plain", "x"),
    workload("Deployment", "labelled", label),
  ];
  write("chart/templates/all.yaml", workloads.join(""));
  await pushChart(cluster.helm, join(home, "chart"), host, LOGIN);

  const metadata = { name: "cilium", namespace: "kube-system" };
  const source = {
    url: `oci://${host}/charts/cilium`,
    ref: { tag: "1.20.0" },
    insecure: true,
    secretRef: { name: "cilium" },
  };
  const spec = {
    interval: "1h",
    chart: { kind: "OCIRepository", spec: source },
    values: {
      kubeProxyReplacement: true,
      k8sServiceHost: "localhost",
      ipam: { mode: "kubernetes" },
    },
  };
  const objects = [
    { apiVersion: "helm.toolkit.fluxcd.io/v2", kind: "HelmRelease", metadata, spec },
    {
      apiVersion: "v1",
      kind: "Secret",
      metadata,
      type: "kubernetes.io/dockerconfigjson",
      stringData: { ".dockerconfigjson": JSON.stringify({ auths: { [host]: LOGIN } }) },
    },
  ];
  write("tree/prod/cilium.yaml", objects.map((one) => stringify(one)).join("---\n"));
}

soakTest(
  "is adopted by the real Flux, which restarts only the pods that the preview names",
  async () => {
    await ensureAddOn("flux");
    // Warnings of the program, which its unit tests check.
    jest.spyOn(console, "warn").mockImplementation();
    const registry = await privateRegistry(LOGIN);
    const harness = await startHarness();
    try {
      await publish(harness, registry.host);
      const cilium = { helmRelease: "kube-system/cilium" };
      const site = { tree: "tree", path: "prod", seeds: { cilium } };
      expect(await harness.preview(site)).toMatch(
        /restart at the adoption: Deployment kube-system\/labelled$/m,
      );
      await harness.operator.up(site);
      await harness.startFlux();
      await harness.sh("kubectl apply -f tree/prod");
      await harness.awaitReleases();
      await followProcedure(harness.operator, [site]);
      expect(harness.stack.state.get("Seed cilium-cilium")?.outputs).toMatchObject({
        adopted: true,
        restarted: ["Deployment kube-system/labelled"],
      });
    } finally {
      registry.stop();
      await harness.stop();
    }
  },
  BUILD_TIMEOUT_MS,
);
