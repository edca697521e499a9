/** Follows each recipe of docs/apps.md from the repository of docs/first-app.md. */
import { withTree } from "../../gitops/tree/tree";
import { blocks, read, section } from "../documents";
import { firstSite, followEdits } from "../firstRepository";
import { parseSite } from "../siteFiles";
import { saidAbout } from "./gitops/layouts";
import { removeTrees, simplePrograms, siteTree } from "./gitops/simpleTree";

afterAll(removeTrees);

const PATH = "gitops/clusters/prod";

/** Returns the site, and the objects by `KIND NAME`. The preview must have nothing to say. */
async function follow(title: string) {
  const root = siteTree("templates/site");
  const text = read("docs/first-app.md") + section("docs/apps.md", title);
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
  expect(read("docs/first-app.md")).toContain(/^-(.*)/m.exec(diff)?.[1]);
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

test("the pod with devices runs on the worker that has them", async () => {
  const { objects, worker } = await follow("USB or a GPU in a pod");
  expect(worker?.pciDevices).toHaveLength(2);
  expect(objects.get("Deployment devices")).toHaveProperty("spec.template.spec.nodeSelector", {
    "kubernetes.io/hostname": worker?.hostName,
  });
});
