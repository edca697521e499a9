/** Add-ons as people configure them, from the site to the objects in the cluster. */
import { stringify } from "yaml";
import { ensureAddOn } from "../../dev/lab/kubernetes/ensure";
import { followProcedure, followRemedy } from "../remedies/follow";
import { soakDescribe, soakTest } from "../selection";
import { MONITOR, serveCharts } from "./addOns/charts";
import { startHarness } from "./addOns/harness";
import type { Harness, Site } from "./addOns/harness";
import { definitionOf, isAccepted, makeKind } from "./kinds";
import { until } from "./seeds";

const BUILD_TIMEOUT_MS = 7_200_000;

let harness: Harness;
let charts: Awaited<ReturnType<typeof serveCharts>>;

beforeAll(async () => {
  harness = await startHarness();
  charts = await serveCharts(harness);
  // Warnings of the program, which its unit tests check.
  jest.spyOn(console, "warn").mockImplementation();
});
afterAll(() => {
  charts.stop();
  return harness.stop();
});

const chart = (name: string, version = "1.0.0") => ({ repository: charts.url, name, version });
const get = (what: string, path: string): Promise<string> =>
  harness.sh(`kubectl get ${what} -o 'jsonpath={${path}}'`);

describe("Gitea's claim", () => {
  const gitea = (namespace: string, values = {}) => ({
    ...{ chart: chart("gitea"), node: "kw1", timeout: "1m" },
    ...{ namespace, values },
  });
  const openebs = () => ({
    chart: chart("openebs"),
    values: { "localpv-provisioner": { hostpathClass: { isDefaultClass: false } } },
    timeout: "1m",
  });
  const classIn = (namespace: string): Promise<string> =>
    get(`-n ${namespace} pvc gitea-shared-storage`, ".spec.storageClassName");
  const makeDefault = (name: string, provisioner: string) => {
    const annotations = { "storageclass.kubernetes.io/is-default-class": "true" };
    const object = { metadata: { name, annotations }, provisioner };
    return harness.cluster.request("POST", "/apis/storage.k8s.io/v1/storageclasses", object);
  };
  afterEach(() => harness.stack.destroy());

  soakTest("names the class of OpenEBS, which need not be a default one", async () => {
    await followProcedure(harness.operator, [{ seeds: { openebs: openebs(), gitea: gitea("a") } }]);
    expect(await classIn("a")).toBe("openebs-hostpath");
  });

  soakTest("keeps its class in an upgrade, and in a new installation", async () => {
    await harness.operator.up({ seeds: { gitea: gitea("b") } });
    const added = await harness.changes({ seeds: { openebs: openebs(), gitea: gitea("b") } });
    expect(added.filter((change) => change.startsWith("Seed gitea"))).toEqual([]);
    const site = { seeds: { openebs: openebs(), gitea: gitea("b", { replicaCount: 2 }) } };
    const uninstall = () => harness.sh("helm -n b uninstall gitea");
    await followProcedure(harness.operator, [site, uninstall, site]);
    expect(await classIn("b")).toBe("");
  });

  test("is refused in the preview if Rook would make the default class", async () => {
    const releases = ["rook-ceph", "rook-ceph-cluster"].map((name) => ({
      chart: chart(name, "v1.19.2"),
    }));
    const site = { seeds: { rookCeph: { releases }, gitea: gitea("c") } };
    await expect(harness.previewWithoutCluster(site)).rejects.toThrow("which belongs to Ceph");
  });

  test("never gets a default class of Ceph", async () => {
    await makeDefault("ceph-block", "rook-ceph.rbd.csi.ceph.com");
    await followRemedy(harness.operator, {
      refused: { seeds: { gitea: gitea("d") } },
      says: ["gitea: its volume would get the default", "Add gitops.seeds.openebs"],
      steps: [{ seeds: { openebs: openebs(), gitea: gitea("d") } }],
    });
    expect(await classIn("d")).toBe("openebs-hostpath");
  });
});

soakDescribe("Rook", () => {
  const rook = (version: string, names = ["rook-ceph", "rook-ceph-cluster"]): Site => ({
    seeds: { rookCeph: { releases: names.map((name) => ({ chart: chart(name, version) })) } },
  });

  test("gets its kinds from an earlier release, also in a preview", async () => {
    const refused = rook("v1.19.2", ["rook-ceph-cluster"]);
    await expect(harness.previewWithoutCluster(refused)).rejects.toThrow("no kind CephCluster");
    expect(await harness.previewWithoutCluster(rook("v1.19.2"))).not.toContain("lacks");
    const preview = await harness.preview(rook("v1.19.2"));
    expect(preview).toContain("+ CephCluster rook-ceph/rook-ceph");
    expect(preview).not.toContain("lacks");
    await followRemedy(harness.operator, {
      refused,
      says: ["rook-ceph-cluster: the cluster has no kind CephCluster", "Add the chart rook-ceph"],
      steps: [rook("v1.19.2")],
    });
  });

  test("shows restarts and all removals of an upgrade first", async () => {
    const lines = (await harness.preview(rook("v1.20.6"))).split("\n").map((line) => line.trim());
    const start = lines.indexOf("upgrade of revision 1 to chart rook-ceph v1.20.6");
    const [counts, restart, ...rest] = lines.slice(start + 1);
    expect(counts).toBe("1 restart, 51 removals, 0 other changes, 51 new objects");
    expect(restart).toMatch(/^~ Deployment rook-ceph\/rook-ceph-operator: .*its pods restart/);
    expect(rest.findIndex((line) => !line.startsWith("- "))).toBe(51);
    expect(rest).toContain("- ClusterRole rook-v1.19.2");
    expect(rest).toContain("- ServiceAccount rook-ceph/csi-v1.19.2-49");
    expect(rest).toContain("and 11 more objects");
    expect(rest.at(-1)).toMatch(/^~ CephCluster .*its pods restart/);
  });

  soakTest("needs 1.19.5 before 1.20", async () => {
    expect(await harness.preview(rook("v1.20.6"))).toMatch(
      /from v1\.19\.2 to v1\.20\.6.* First run up with v1\.19\.5/,
    );
    await harness.operator.up(rook("v1.19.5"));
    expect(await harness.preview(rook("v1.20.6"))).not.toContain("does not support");
  });
});

describe("Cilium with a ServiceMonitor", () => {
  const MONITORED = { prometheus: { serviceMonitor: { enabled: true, trustCRDsExist: false } } };
  const TRUSTING = { enabled: true, trustCRDsExist: true };
  const LACKS = "kinds that the cluster lacks: ServiceMonitor (monitoring.coreos.com/v1)";
  const ofSite = (values = {}): Site => ({
    seeds: { cilium: { chart: chart("cilium", "1.20.0"), values: { ...MONITORED, ...values } } },
  });

  /** Writes a tree with a HelmRelease in the namespace `name`. */
  function ofTree(name: string, more: object = {}, seed: object = {}): Site {
    const metadata = { name, namespace: name };
    const sourceRef = { kind: "HelmRepository", name };
    const forK0s = { kubeProxyReplacement: true, k8sServiceHost: "localhost" };
    const values = { ...forK0s, ipam: { mode: "kubernetes" }, ...MONITORED, ...more };
    const spec = { chart: { spec: { chart: "cilium", version: "1.20.0", sourceRef } }, values };
    const objects = [
      ["source.toolkit.fluxcd.io/v1", "HelmRepository", { url: charts.url }] as const,
      ["helm.toolkit.fluxcd.io/v2", "HelmRelease", spec] as const,
    ].map(([apiVersion, kind, own]) =>
      stringify({ apiVersion, kind, metadata, spec: { interval: "1h", ...own } }),
    );
    harness.write(`${name}/prod/cilium.yaml`, objects.join("---\n"));
    const cilium = { helmRelease: `${name}/${name}`, ...seed };
    return { tree: name, path: "prod", seeds: { cilium } };
  }
  const MONITORS =
    "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/servicemonitors.monitoring.coreos.com";
  const FIRST = { firstValues: { note: "first" } };

  beforeEach(async () => {
    await harness.stack.destroy();
    await harness.sh(`helm -n kube-system uninstall cilium --ignore-not-found
      kubectl delete --ignore-not-found crd servicemonitors.${MONITOR.group}`);
  });

  soakTest(
    "is installed without it, which the preview says with or without a cluster",
    async () => {
      const site = ofTree("e");
      for (const said of [await harness.previewWithoutCluster(site), await harness.preview(site)]) {
        expect(said).toContain(`${LACKS}.\n  Flux adds them`);
        expect(said).not.toMatch(/restart|\+ ServiceMonitor/);
      }
      await followProcedure(harness.operator, [site]);
      expect(await get("-n e daemonsets", "..metadata.name")).toBe("e");
    },
  );

  soakTest("names the pods that restart for first values, or when the kind exists", async () => {
    const site = ofTree("f", { note: "later", adapts: true }, FIRST);
    expect(await harness.previewWithoutCluster(site)).toContain(
      "at the adoption, and pods restart: DaemonSet f/f, Deployment f/adapting",
    );
    await followProcedure(harness.operator, [site]);
    expect(await get("-n f daemonset f", "..annotations.note")).toBe("first");
  });

  soakTest("of the site gets it from the first up after the kind exists", async () => {
    const site = ofSite({ hook: true });
    await followProcedure(harness.operator, [site]);
    expect(harness.stack.warnings.at(-1)).toMatch(/Check .*ServiceMonitor .*\n.*The first up/);
    await makeKind(harness.cluster, MONITOR);
    expect(await harness.changes(site)).toEqual(["Seed cilium-cilium status"]);
    await followProcedure(harness.operator, [site]);
    expect(await get("-n kube-system servicemonitors", "..metadata.name")).toBe("cilium");
    expect(await get("-n kube-system daemonset cilium", ".metadata.generation")).toBe("1");
  });

  soakTest("is not upgraded without an object that it has", async () => {
    const site = ofSite({ monitorVersion: "v2" });
    await harness.operator.up(ofSite());
    await makeKind(harness.cluster, MONITOR);
    await harness.operator.up(ofSite());
    const says = "cilium: the cluster lacks ServiceMonitor (monitoring.coreos.com/v2), and an";
    await expect(harness.operator.up(site)).rejects.toThrow(says);
    const { versions } = definitionOf(MONITOR).spec;
    const spec = { versions: [...versions, { ...versions[0], name: "v2", storage: false }] };
    const serve = async () => {
      await harness.cluster.request("PATCH", MONITORS, { spec });
      await until(() => isAccepted(harness.sh(`kubectl get servicemonitors.v2.${MONITOR.group}`)));
    };
    const uid = () => get("-n kube-system servicemonitor cilium", ".metadata.uid");
    const before = await uid();
    await followRemedy(harness.operator, { refused: site, says: [says], steps: [serve, site] });
    expect(await uid()).toBe(before);
  });

  soakTest(
    "is completed by the real helm-controller, which restarts only the pods that the preview names",
    async () => {
      await ensureAddOn("flux");
      const site = ofTree("g", { prometheus: { serviceMonitor: TRUSTING } });
      const changing = ofTree("h", { note: "later", adapts: true }, FIRST);
      await harness.operator.up(changing);
      const ofChanging = new Map(harness.stack.state);
      await harness.operator.up(site);
      await harness.startFlux();
      await harness.sh("kubectl apply -f g/prod -f h/prod");
      const failure = (name: string) => get(`-n ${name} helmrelease ${name}`, "..message");
      await until(async () =>
        (await failure("g")).includes('no matches for kind "ServiceMonitor"'),
      );
      await until(async () => (await failure("h")).includes("Service Monitor requires"));
      await makeKind(harness.cluster, MONITOR);
      await harness.awaitReleases();
      expect(await get("-A servicemonitors", "..metadata.name")).toBe("g h");
      await followProcedure(harness.operator, [site]);
      const adopted = { adopted: true, restarted: [] };
      expect(harness.stack.state.get("Seed cilium-g")?.outputs).toMatchObject(adopted);
      expect(await get("-n g daemonset g", ".metadata.generation")).toBe("1");
      harness.stack.restore(ofChanging);
      await followProcedure(harness.operator, [changing]);
      const restarted = ["DaemonSet h/h", "Deployment h/adapting"];
      expect(harness.stack.state.get("Seed cilium-h")?.outputs).toMatchObject({ restarted });
    },
    BUILD_TIMEOUT_MS,
  );
});
