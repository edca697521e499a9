/** The template's tree and the manifests of docs/getting-started.md, as the reader builds them. */
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseDocument } from "yaml";
import { listWebServices, serviceCurlCommands } from "../../components/gitops/web";
import { CILIUM_L2_VALUES, CILIUM_L2_POLICY, poolOf } from "../../src/contract/loadBalancer";
import { withTree } from "../../src/gitops/tree/tree";
import type { SiteModel } from "../../src/site/model";
import { blocks, read } from "../documents";
import { parseSite } from "../siteFiles";
import { saidAbout } from "./gitops/layouts";
import { removeTrees, simplePrograms, siteTree } from "./gitops/simpleTree";

afterAll(removeTrees);

const PATH = "gitops/clusters/prod";
const GUIDE = read("docs/getting-started.md");
const COMMAND = `${/curl --retry .* http:/.exec(GUIDE)?.[0] ?? ""}//192.0.2.211/`;
const RANGE = { range: "192.0.2.202-192.0.2.211", addresses: { HELLO_IP: "192.0.2.211" } };
const WITH_RANGE = {
  "cluster.loadBalancer": RANGE,
};

/** The template's site with these keys. */
function siteWith(keys: Record<string, unknown>): SiteModel {
  const document = parseDocument(read("templates/site/stacks/prod.yaml"));
  for (const [path, value] of Object.entries(keys)) document.setIn(path.split("."), value);
  return parseSite(document.toString(), "stacks/prod.yaml");
}

/** The objects by `KIND NAME`, and the stack output. */
function built(site: SiteModel, root = siteTree("templates/site"), secrets = {}) {
  const settings = { settings: site.gitOps?.settings ?? {}, secrets, ageKey: "k" };
  return withTree(
    root,
    PATH,
    settings,
    async ({ objects, unread }) => {
      expect(unread).toEqual([]);
      const all = objects.map(
        async (one) => [`${one.kind} ${one.name}`, (await one.read()).object] as const,
      );
      const services = await listWebServices(objects, site);
      return {
        objects: new Map(await Promise.all(all)),
        services,
        web: serviceCurlCommands(services),
      };
    },
    simplePrograms(),
  );
}

function editedTree(file: string, from: string, to: string): string {
  const root = siteTree("templates/site");
  const path = join(root, "gitops/apps", file);
  writeFileSync(path, readFileSync(path, "utf8").replace(from, to));
  return root;
}

test("with a range, the tree has the pool, the policy and the values of the contract", async () => {
  const site = siteWith(WITH_RANGE);
  const { objects, services, web } = await built(site);
  const pool = poolOf(site.cluster?.loadBalancer ?? { range: [], addresses: {} });
  expect(pool.spec.blocks).toHaveLength(10);
  expect(objects.get("CiliumLoadBalancerIPPool load-balancer")).toEqual(pool);
  expect(objects.get("CiliumL2AnnouncementPolicy load-balancer")).toEqual(CILIUM_L2_POLICY);
  for (const [key, value] of Object.entries(CILIUM_L2_VALUES)) {
    expect(objects.get("HelmRelease cilium")).toHaveProperty(["spec", "values", key], value);
  }
  expect(objects.get("Service hello")).toMatchObject({
    metadata: { annotations: { "lbipam.cilium.io/ips": "192.0.2.211" } },
    spec: { type: "LoadBalancer" },
  });
  expect(web).toEqual({ "hello/hello": COMMAND });
  expect(services).toEqual([
    { label: "hello/hello", namespace: "hello", name: "hello", address: "192.0.2.211", port: 80 },
  ]);
});

const NODE_PORT = { "hello/hello": expect.stringMatching(/ http:\/\/192\.0\.2\.31:30080\/$/) };

test("without a range, the pool is empty and the app has a node port", async () => {
  const { objects, web } = await built(siteWith({}));
  expect(objects.get("CiliumLoadBalancerIPPool load-balancer")).toHaveProperty("spec.blocks", []);
  expect(objects.get("Service hello")).toMatchObject({
    metadata: { annotations: { "lbipam.cilium.io/ips": "" } },
    spec: { type: "NodePort" },
  });
  expect(web).toEqual(NODE_PORT);
});

test("without a fixed address, the command has the node port", async () => {
  const site = siteWith({ ...WITH_RANGE, "cluster.loadBalancer": { range: RANGE.range } });
  expect((await built(site)).web).toEqual(NODE_PORT);
});

test.each(["nat", "routed"])("in a %s network, the output names the hypervisor", async (kind) => {
  const site = siteWith({
    networks: { inner: { kind, cidr: "10.0.0.0/24" } },
    ...{ "vms.kc1.network": "inner", "vms.kc1.ip": "10.0.0.21" },
    ...{ "vms.kw1.network": "inner", "vms.kw1.ip": "10.0.0.22" },
  });
  expect((await built(site)).web).toEqual({
    "hello/hello (run it on hv1)": expect.stringMatching(/ http:\/\/10\.0\.0\.22:30080\/$/),
  });
});

test.each([
  ["kustomization.yaml", "\n  - hello.yaml", " []"],
  ["kustomization.yaml", "\n  - hello.yaml", ""],
  ["hello.yaml", "pulumi-microvm/curl: enabled", ""],
  ["hello.yaml", "${SERVICE_TYPE:=NodePort}", "ClusterIP"],
])("there is no output after an edit of %s: %j", async (file, from, to) => {
  expect((await built(siteWith(WITH_RANGE), editedTree(file, from, to))).web).toBeUndefined();
});

test("an address from a secret stays out of the output", async () => {
  const root = editedTree("hello.yaml", '${HELLO_IP:=""}', "${HIDDEN}");
  const { web } = await built(siteWith(WITH_RANGE), root, { HIDDEN: "192.0.2.205" });
  expect(web).toEqual(NODE_PORT);
});

test("the files of the guide build without a warning, and get their addresses", async () => {
  const root = siteTree("templates/site");
  let site = siteWith({});
  for (const block of blocks(GUIDE, "yaml")) {
    const [, folder = "", name = ""] = /^# (\S+)\/(\S+)\n/.exec(block) ?? [];
    if (folder === "stacks") {
      const FILES_IP = parseDocument(block).getIn([
        "cluster",
        "loadBalancer",
        "addresses",
        "FILES_IP",
      ]);
      if (FILES_IP === undefined) continue;
      const addresses = { ...RANGE.addresses, FILES_IP };
      site = siteWith({ "cluster.loadBalancer": { ...RANGE, addresses } });
      continue;
    }
    const file = join(root, folder, name);
    if (!existsSync(file))
      appendFileSync(join(root, folder, "kustomization.yaml"), `  - ${name}\n`);
    appendFileSync(file, block);
  }
  const { objects, web } = await built(site, root);
  expect(web).toEqual({ "hello/hello": COMMAND, "default/files": COMMAND.replace("211", "210") });
  expect([...objects.keys()]).toContain("PersistentVolumeClaim files");
  const tree = { directory: root, path: PATH };
  const more = { site, tree, settings: site.gitOps?.settings ?? {} };
  expect(await saidAbout("", more, { ageKey: "k" })).toEqual({ error: "", warnings: [] });
});
