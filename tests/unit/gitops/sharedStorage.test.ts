/** A temporary cluster does not mount the NAS of a permanent stack. */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseSiteWithWarnings } from "../../../src/site/load";
import type { SiteModel } from "../../../src/site/model";
import { section } from "../../documents";
import { firstSite, followEdits } from "../../firstRepository";
import { sectionWithRecipes } from "../../recipes";
import { devSite } from "../temporaryClusters/site/site";
import { kustomization, objectOf, saidAbout, yamlOf } from "./layouts";
import { removeTrees, siteTree, treeOf } from "./simpleTree";

afterAll(removeTrees);

const copy = { of: "dev", number: 2 };
const temporary = parseSiteWithWarnings(devSite({}), "dev.yaml", { copy }).model;
const permanent = parseSiteWithWarnings(firstSite(), "prod.yaml").model;
const settings = { CLUSTER_NAME: temporary.cluster?.name ?? "" };
const REFUSAL = "a temporary cluster would mount this storage";

async function errorFor(object: object, site: SiteModel = temporary): Promise<string> {
  const postBuild = { substituteFrom: [{ kind: "ConfigMap", name: "cluster-settings" }] };
  const root = treeOf({
    "cluster/apps.yaml": yamlOf(kustomization("apps", "./apps", undefined, { postBuild })),
    "apps/media.yaml": yamlOf(object),
  });
  return (await saidAbout(root, { site, settings })).error;
}

const volume = (spec: object): object => objectOf("PersistentVolume", "media", { spec });
const csi = (volumeAttributes: object): object => volume({ csi: { volumeAttributes } });
const release = (media: object): object =>
  objectOf("HelmRelease", "media", { spec: { values: { persistence: { media } } } });
const nfs = { server: "192.0.2.5", path: "/media" };

test.each([
  ["a volume of NFS", volume({ nfs })],
  ["a volume of a pod", objectOf("Pod", "a", { spec: { volumes: [{ nfs }] } })],
  ["the driver for NFS", csi({ server: "nas", share: "/media" })],
  ["a class", objectOf("StorageClass", "a", { parameters: { server: "nas", share: "/media" } })],
  ["the driver for SMB", csi({ source: "//nas/media" })],
  ["iSCSI", volume({ iscsi: { targetPortal: "192.0.2.5:3260", iqn: "iqn.2020-01.nas:a" } })],
  ["the values of a chart", release({ type: "nfs", ...nfs })],
])("%s is refused, but not for a permanent stack", async (_, object) => {
  expect(await errorFor(object)).toMatch(new RegExp(`apps/media.yaml:1 .*${REFUSAL}`));
  expect(await errorFor(object, permanent)).toBe("");
});

test.each([
  ["a path for each cluster", csi({ server: "nas", share: "/tests/${CLUSTER_NAME}" })],
  ["a directory for each cluster", csi({ source: "//nas/tests", subDir: "${CLUSTER_NAME}" })],
  ["a server in the cluster", volume({ nfs: { ...nfs, server: "nfs.a.svc.cluster.local" } })],
  ["the address of a Service", volume({ nfs: { ...nfs, server: "10.96.0.50" } })],
  ["a volume that is switched off", release({ enabled: false, type: "nfs", ...nfs })],
  ["another kind of server", release({ server: "https://vault", path: "secret" })],
])("%s is accepted", async (_, object) => {
  expect(await errorFor(object)).toBe("");
});

test("the recipe for NFS keeps the export from a temporary cluster", async () => {
  const root = siteTree("templates/site");
  const place = (path: string): string => join(root, "gitops", path);
  cpSync(place("infrastructure"), place("infrastructure-dev"), { recursive: true });
  followEdits(sectionWithRecipes("docs/apps.md", "NFS from a NAS"), root, "");
  followEdits(section("docs/ci-and-state.md", "Storage on a NAS"), root, "");
  const tree = { directory: root, path: "gitops/clusters/prod" };
  const more = { site: temporary, tree, settings: permanent.gitOps?.settings ?? {} };
  const read = () => saidAbout("", more, { ageKey: "k" });
  expect((await read()).error).toMatch(/infrastructure\/media.yaml:\d+ PersistentVolume media: a/);

  const addOns = place("clusters/prod/infrastructure.yaml");
  writeFileSync(addOns, readFileSync(addOns, "utf8").replace("gitops/infrastructure", "$&-dev"));
  const { error, warnings } = await read();
  expect(error).toBe("");
  expect(warnings.join()).not.toContain("media");
});
