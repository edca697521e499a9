/** Follows each recipe of docs/apps.md from the repository of docs/getting-started.md. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { withTree } from "../../src/gitops/tree/tree";
import { EVERY_PAGE, blocks, read, section } from "../documents";
import { firstSite, followEdits } from "../firstRepository";
import { sectionWithRecipes } from "../recipes";
import { parseSite } from "../siteFiles";
import { saidAbout } from "./gitops/layouts";
import { removeTrees, simplePrograms, siteTree } from "./gitops/simpleTree";

afterAll(removeTrees);

const PATH = "gitops/clusters/prod";

/** Returns the site, and the objects by `KIND NAME`. The preview must have nothing to say. */
async function follow(title: string, root = siteTree("templates/site")) {
  const text = read("docs/getting-started.md") + sectionWithRecipes("docs/apps.md", title);
  const site = parseSite(followEdits(text, root, firstSite()), "stacks/prod.yaml");
  const settings = site.gitOps?.settings ?? {};
  const more = { site, tree: { directory: root, path: PATH }, settings };
  expect(await saidAbout("", more, { ageKey: "k" })).toEqual({ error: "", warnings: [] });
  const entries = await withTree(
    root,
    PATH,
    { settings, secrets: {}, ageKey: "k" },
    ({ objects }) =>
      Promise.all(
        objects.map(async (one) => [`${one.kind} ${one.name}`, (await one.read()).object] as const),
      ),
    simplePrograms(),
  );
  return { objects: new Map(entries), worker: site.vms.find(({ name }) => name === "kw1") };
}

test("a service of Compose gets its port and its volume", async () => {
  const { objects } = await follow("From a Compose file");
  expect(objects.get("Service wiki")).toHaveProperty("spec.ports.0.targetPort", 8080);
  expect(objects.has("PersistentVolumeClaim wiki")).toBe(true);
});

test("the ingress gets its address and certificate, and routes to the first app", async () => {
  const { objects } = await follow("HTTPS for an app: an ingress with a certificate");
  expect(objects.get("Gateway lan")).toMatchObject({
    spec: {
      infrastructure: { annotations: { "lbipam.cilium.io/ips": "192.0.2.209" } },
      listeners: [{ tls: { certificateRefs: [{ name: "home-tls" }] } }],
    },
  });
  expect(objects.get("Certificate home")).toHaveProperty("spec.secretName", "home-tls");
  expect(objects.get("HTTPRoute files")).toHaveProperty("spec.rules.0.backendRefs", [
    { name: "files", port: 80 },
  ]);
  expect(objects.get("Service files")).toHaveProperty("spec.ports.0.port", 80);
});

test("the ingress answers on each worker, and an upgrade renews its CRDs", async () => {
  const { objects } = await follow("HTTPS for an app: an ingress with a certificate");
  // Envoy Gateway's default is Local.
  expect(objects.get("EnvoyProxy lan")).toHaveProperty(
    "spec.provider.kubernetes.envoyService.externalTrafficPolicy",
    "Cluster",
  );
  expect(objects.get("Gateway lan")).toMatchObject({
    spec: { infrastructure: { parametersRef: { kind: "EnvoyProxy", name: "lan" } } },
  });
  expect(objects.get("HelmRelease envoy-gateway")).toMatchObject({
    spec: { upgrade: { crds: "CreateReplace" } },
  });
});

test("one recipe installs Envoy Gateway, in a version for the template's Kubernetes", () => {
  // From the conformance tests of that release: .github/workflows/build_and_test.yaml.
  const supported: Record<string, string[]> = { "1.10": ["1.34", "1.35", "1.36", "1.37"] };
  const chart = /chart: gateway-helm,?\s+version: v(\d+\.\d+)/;
  const files = [...EVERY_PAGE, "examples/recipes/envoy-gateway.yaml"];
  const versions = files.flatMap((file) => chart.exec(read(file))?.[1] ?? []);
  const kubernetes = /k0sVersion: "(.*)"/.exec(firstSite())?.[1];
  expect(versions.map((one) => supported[one])).toEqual([expect.arrayContaining([kubernetes])]);
});

test("a local PVC grows with its worker, and the class of Ceph allows growth", async () => {
  const { objects, worker } = await follow("Grow a PVC");
  expect(worker?.volumes).toContainEqual(
    expect.objectContaining({ mountPoint: "/var", sizeMiB: 200 * 1024 }),
  );
  expect(objects.get("HelmRelease rook-ceph-cluster")).toHaveProperty(
    "spec.values.cephBlockPools.0.storageClass",
    expect.objectContaining({ name: "ceph-block", allowVolumeExpansion: true }),
  );
  const [diff = ""] = blocks(section("docs/apps.md", "Grow a PVC"), "diff");
  expect(read("docs/getting-started.md")).toContain(/^-(.*)/m.exec(diff)?.[1]);
});

test("NFS uses the kubelet's directory of k0s, and not the default class", async () => {
  const { objects } = await follow("NFS from a NAS");
  const rook = read("templates/site/gitops/infrastructure/rook-ceph.yaml");
  expect(objects.get("HelmRelease csi-driver-nfs")).toHaveProperty(
    "spec.values.kubeletDir",
    /kubeletDirPath: (\S+)/.exec(rook)?.[1],
  );
  expect(objects.get("PersistentVolumeClaim media")).toMatchObject({
    spec: { storageClassName: "", volumeName: "media" },
  });
  expect(objects.has("PersistentVolume media")).toBe(true);
});

test("a pod with fsGroup changes no file of the NAS", async () => {
  const { objects } = await follow("NFS from a NAS");
  expect(objects.get("HelmRelease csi-driver-nfs")).toHaveProperty(
    "spec.values.feature.enableFSGroupPolicy",
    false,
  );
  // The policy is then ReadWriteOnceWithFSType, not None: supportsFSGroup of the kubelet.
  const volume = objects.get("PersistentVolume media");
  expect(volume).toHaveProperty("spec.accessModes", ["ReadWriteMany"]);
  expect(volume).not.toHaveProperty("spec.csi.fsType");
});

test("the pod on the IoT VLAN has its worker's network, and Cilium passes the tag", async () => {
  const title = "A pod on the IoT VLAN";
  const text = sectionWithRecipes("docs/apps.md", title);
  const [diff = ""] = blocks(text, "diff");
  const before = diff.replaceAll(/^\+.*\n|^ /gm, "");
  const after = diff.replaceAll(/^./gm, "");
  const root = siteTree("templates/site");
  const cilium = join(root, "gitops/infrastructure/cilium.yaml");
  writeFileSync(cilium, readFileSync(cilium, "utf8").replace(before, after));

  const { objects, worker } = await follow(title, root);
  const id = Number(/vlanConfig\.Id = (\d+)/.exec(text)?.[1]);
  expect(objects.get("HelmRelease cilium")).toMatchObject({
    spec: { values: { devices: ["eth+", "en+"], bpf: { vlanBypass: [id] } } },
  });
  expect(objects.get("Deployment home-assistant")).toHaveProperty(
    "spec.template.spec",
    expect.objectContaining({
      nodeSelector: { "kubernetes.io/hostname": worker?.hostName },
      hostNetwork: true,
      dnsPolicy: "ClusterFirstWithHostNet",
    }),
  );
});

test("the pod with devices runs on the worker that has them", async () => {
  const { objects, worker } = await follow("USB or a GPU in a pod");
  expect(worker?.pciDevices).toHaveLength(2);
  expect(objects.get("Deployment devices")).toHaveProperty("spec.template.spec.nodeSelector", {
    "kubernetes.io/hostname": worker?.hostName,
  });
});
