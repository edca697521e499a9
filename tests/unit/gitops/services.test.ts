/** The warnings of a tree whose Services would get no address, or could not be reached. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { CILIUM_L2_VALUES, CILIUM_L2_POLICY } from "../../../src/contract/loadBalancer";
import { loadSiteWithWarnings } from "../../../src/site/load";
import { kustomization, objectOf, saidAbout, yamlOf } from "./layouts";
import { removeTrees, siteTree, treeOf } from "./simpleTree";

afterAll(removeTrees);

/** kw1 has 192.0.2.31, and kw2 192.0.2.32. */
const PLAIN = readFileSync("tests/fixtures/gitops-cases/pool-starts-at-worker/site.yaml", "utf8");
const KEY = "loadBalancer: { range: 192.0.2.40-192.0.2.42, addresses: { WEB_IP: 192.0.2.40 } }";
const RANGED = PLAIN.replace("name: production,", `name: production, ${KEY},`);
const withCopies = (site: string): string =>
  `${site.replace("nic: eno1,", "nic: eno1, shared: true,")}copies: { count: 3, addressStep: 30 }`;
const SEEDED = (site: string): string =>
  site.replace(
    "{ helmRelease: kube-system/cilium }",
    "{ chart: { repository: 'https://helm.cilium.io/', name: cilium, version: 1.20.5 } }",
  );
const NAT =
  PLAIN.replaceAll(/ip: 192\.0\.2\.(\d+)/g, "ip: 10.0.0.$1, network: { name: private }") +
  "networks: { private: { kind: nat, cidr: 10.0.0.0/24 } }\n";

const named = (kind: string, name: string, spec: object, more: object = {}): object =>
  objectOf(kind, name, { metadata: { name, namespace: "web", ...more }, spec });
const release = (chart: string, values: object): object =>
  named("HelmRelease", chart, { chart: { spec: { chart } }, values });
const cilium = (values: object = {}): object =>
  release("cilium", { kubeProxyReplacement: true, ...CILIUM_L2_VALUES, ...values });
const service = (name: string, spec: object = {}, metadata: object = {}): object =>
  named("Service", name, { type: "LoadBalancer", ...spec }, metadata);
const fixed = (name: string, address: string, more: object = {}): object =>
  service(name, {}, { annotations: { "lbipam.cilium.io/ips": address, ...more } });
const block = (first: number, last: number): object => ({
  blocks: [{ start: `192.0.2.${first}`, stop: `192.0.2.${last}` }],
});
const pool = (spec: object = {}, name = "lan"): object =>
  named("CiliumLoadBalancerIPPool", name, { ...block(40, 42), ...spec });
const policy = (spec: object = {}): object =>
  named("CiliumL2AnnouncementPolicy", "lan", { ...CILIUM_L2_POLICY.spec, ...spec });
const gateway = (gatewayClassName: string, spec: object = {}): object =>
  named("Gateway", "web", { gatewayClassName, ...spec });
const metalLb = (range: string): object => named("IPAddressPool", "lan", { addresses: [range] });
const ADVERTISED = named("L2Advertisement", "lan", {});
const BGP = named("CiliumBGPClusterConfig", "router", {});
const PEER = { ...named("BGPPeer", "router", {}), apiVersion: "metallb.io/v1beta2" };
const SHOP = service("shop");
const PUBLIC = { serviceSelector: { matchLabels: { lan: "public" } } };
const SHARED = { "lbipam.cilium.io/sharing-key": "a" };
const CROSS = "lbipam.cilium.io/sharing-cross-namespace";
const inMail = (annotations: object): object =>
  service("b", {}, { namespace: "mail", annotations });
const AT_40 = { "lbipam.cilium.io/ips": "192.0.2.40" };
const LAST = { blocks: [{ cidr: "192.0.2.240/28" }] };
const METAL_LB = release("metallb", {});
const hidden = (chart: string): object =>
  named("HelmRelease", chart, {
    chart: { spec: { chart } },
    valuesFrom: [{ kind: "Secret", name: "values" }],
  });
const OWN_SETTINGS = {
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "cluster-settings", namespace: "flux-system" },
  data: { WEB_IP: "192.0.2.40" },
};
const OFF = { l2announcements: {} };
/** As in the template. A flow map cannot have the variable without quotes. */
const FROM_SITE = `apiVersion: cilium.io/v2
kind: CiliumLoadBalancerIPPool
metadata: { name: load-balancer }
spec:
  blocks: \${LOAD_BALANCER_BLOCKS:=[]}
`;

type Tree = (object | string)[];

async function warningsOf(text: string, objects: Tree, startsFlux = true): Promise<string[]> {
  const postBuild = { substituteFrom: [{ kind: "ConfigMap", name: "cluster-settings" }] };
  const directory = treeOf({
    "site.yaml": text,
    "tree/prod/a.yaml": yamlOf(kustomization("apps", "apps", undefined, { postBuild })),
    "tree/apps/a.yaml": objects
      .map((one) => (typeof one === "string" ? one : yamlOf(one)))
      .join("---\n"),
  });
  const siteFile = join(directory, "site.yaml");
  const { gitOps, ...site } = loadSiteWithWarnings(siteFile).model;
  const seeds = gitOps?.seeds.filter(({ releases }) => releases.length > 0) ?? [];
  // Pulumi refuses to start Flux with a tree that applies cluster-settings.
  const flux = startsFlux &&
    !objects.includes(OWN_SETTINGS) && { flux: { manifests: "flux.yaml" } };
  const said = await saidAbout("", { ...gitOps, ...flux, seeds, site, siteFile });
  expect(said.error).toBe("");
  return said.warnings;
}

/** `right` follows the remedy, in `rightSite` if that changes the site. */
type Case = [
  name: string,
  site: string,
  wrong: Tree,
  says: RegExp,
  right: Tree,
  rightSite?: string,
];

const BASE = [cilium(), policy()];
const WORKING = [...BASE, pool()];

test.each<Case>([
  [
    "Services without a pool",
    PLAIN,
    [cilium(OFF), SHOP, service("blog")],
    /Service web\/shop: nothing .* web\/blog; set cluster.loadBalancer.range .*r.yaml .* l2ann/,
    [cilium(), FROM_SITE, policy(), SHOP, service("blog")],
    RANGED,
  ],
  [
    "a Service beside the empty pool of the template",
    PLAIN,
    [...BASE, FROM_SITE, SHOP],
    /; set cluster.loadBalancer.range in the site$/,
    [...BASE, FROM_SITE, SHOP],
    RANGED,
  ],
  [
    "a chart's Service without a pool",
    PLAIN,
    [release("proxy", { controller: { service: { type: "LoadBalancer" } } })],
    /HelmRelease web\/proxy: nothing/,
    [release("proxy", { controller: { service: { type: "LoadBalancer", enabled: false } } })],
  ],
  ...[{ enabled: false }, { type: "NodePort" }, { external: { enabled: false } }].map(
    (values): Case => {
      const right = [release("ingress-nginx", { controller: { service: values } })];
      return ["ingress-nginx", PLAIN, [release("ingress-nginx", {})], /nginx: nothing/, right];
    },
  ),
  [
    "Traefik",
    PLAIN,
    [release("traefik", {})],
    /traefik: nothing/,
    [release("traefik", { service: { spec: { type: "ClusterIP" } } })],
  ],
  [
    "the ingress of Cilium",
    PLAIN,
    [cilium({ ingressController: { enabled: true } })],
    /cilium: nothing/,
    [cilium({ ingressController: { enabled: true, hostNetwork: { enabled: true } } })],
  ],
  [
    "MetalLB without a pool",
    PLAIN,
    [METAL_LB, SHOP],
    /MetalLB has no pool/,
    [METAL_LB, SHOP, metalLb("192.0.2.40/32"), ADVERTISED],
  ],
  [
    "an advertisement for another pool",
    PLAIN,
    [METAL_LB, metalLb("192.0.2.40/32"), named("L2Advertisement", "a", { ipAddressPools: ["b"] })],
    /name the pool in ipAddressPools/,
    [
      METAL_LB,
      metalLb("192.0.2.40/32"),
      named("L2Advertisement", "a", { ipAddressPools: ["lan"] }),
    ],
  ],
  [
    "a peer of MetalLB without an advertisement",
    PLAIN,
    [METAL_LB, metalLb("10.6.0.0/24"), PEER],
    /add a BGPAdvertisement/,
    [METAL_LB, metalLb("10.6.0.0/24"), PEER, named("BGPAdvertisement", "a", {})],
  ],
  ...[SHARED, { ...SHARED, ...AT_40 }].map((shared): Case => {
    const first = service("a", {}, { annotations: { ...shared, [CROSS]: "*" } });
    return [
      "a sharing key in two namespaces",
      PLAIN,
      [...WORKING, first, inMail(shared)],
      /cannot share an address .* lbipam.cilium.io\/sharing-cross-namespace/,
      [...WORKING, first, inMail({ ...shared, [CROSS]: "dns,web" })],
    ];
  }),
  [
    "the broadcast address",
    PLAIN,
    [...BASE, pool(LAST)],
    /leave out 192.0.2.255/,
    [...BASE, pool({ ...LAST, allowFirstLastIPs: "No" })],
  ],
  [
    "the broadcast address in a block that is no network",
    PLAIN,
    [...BASE, pool({ ...block(240, 255), allowFirstLastIPs: "No" })],
    /leave out 192.0.2.255/,
    [...BASE, pool(block(240, 254))],
  ],
  ["the network address", PLAIN, [...BASE, pool(block(0, 0))], /leave out 192.0.2.0/, WORKING],
  [
    "the broadcast address in MetalLB",
    PLAIN,
    [metalLb("192.0.2.240/28"), ADVERTISED],
    /leave out 192.0.2.255/,
    [
      named("IPAddressPool", "a", { addresses: ["192.0.2.240/28"], avoidBuggyIPs: true }),
      ADVERTISED,
    ],
  ],
  ["a Gateway", PLAIN, [gateway("envoy")], /Gateway web\/web: nothing/, [gateway("cloudflare")]],
  ["a Service behind nat", NAT, [SHOP], /NodePort/, [service("shop", { type: "NodePort" })]],
  [
    "a disabled pool",
    PLAIN,
    [...BASE, pool({ disabled: true }), SHOP],
    /lan: it is disabled, .* web\/shop/,
    [...WORKING, SHOP],
  ],
  [
    "a pool for other Services",
    PLAIN,
    [...BASE, pool(PUBLIC), SHOP],
    /shop: the serviceSelector of no pool/,
    [...BASE, pool(PUBLIC), service("shop", {}, { labels: { lan: "public" } })],
  ],
  [
    "no policy",
    PLAIN,
    [cilium(OFF), pool(), SHOP],
    /neither a policy .* l2ann/,
    [...WORKING, SHOP],
  ],
  [
    "a policy for external addresses",
    PLAIN,
    [cilium(), pool(), policy({ loadBalancerIPs: false, externalIPs: true })],
    /set loadBalancerIPs: true/,
    WORKING,
  ],
  ["no announcer", PLAIN, [cilium(OFF), pool(), policy()], /set l2announcements.enabled/, WORKING],
  [
    "kube-proxy",
    PLAIN,
    [cilium({ kubeProxyReplacement: false }), pool(), policy()],
    /set kubeProxyReplacement: true/,
    WORKING,
  ],
  ...[
    { matchLabels: { "kubernetes.io/hostname": "old" } },
    { matchExpressions: [{ key: "kubernetes.io/hostname", operator: "DoesNotExist" }] },
  ].map((nodeSelector): Case => {
    const wrong = [cilium(), pool(), policy({ nodeSelector })];
    return ["a policy for no node", PLAIN, wrong, /selects no worker/, WORKING];
  }),
  [
    "a policy for other Services",
    PLAIN,
    [cilium(), pool(), policy(PUBLIC), SHOP],
    /no policy selects Service web\/shop/,
    [...WORKING, SHOP],
  ],
  ...["192.0.2.50", "10.0.6.1"].map((address): Case => {
    const wrong = [...WORKING, fixed("a", address)];
    const right = [...WORKING, fixed("a", "192.0.2.41")];
    return [`the fixed address ${address}`, PLAIN, wrong, /web\/a: .* is in no /, right];
  }),
  [
    "the fixed address of a Gateway",
    PLAIN,
    [...WORKING, gateway("cilium", { addresses: [{ value: "192.0.2.50" }] })],
    /is in no pool/,
    [...WORKING, gateway("cilium", { addresses: [{ value: "192.0.2.40" }] })],
  ],
  [
    "one address for two Services",
    PLAIN,
    [...WORKING, fixed("a", "192.0.2.40"), fixed("b", "192.0.2.40")],
    /web\/b: Service web\/a asks for the same/,
    [...WORKING, fixed("a", "192.0.2.40", SHARED), fixed("b", "192.0.2.40", SHARED)],
  ],
  [
    "too few addresses",
    PLAIN,
    [...BASE, pool(block(40, 40)), SHOP, service("a"), service("b")],
    /3 Services need an address, .* only 1/,
    [...WORKING, SHOP, service("a"), service("b")],
  ],
  [
    "pools that overlap",
    PLAIN,
    [...WORKING, pool(block(42, 45), "b")],
    /web\/b: a block overlaps the pool lan/,
    [...WORKING, pool(block(43, 45), "b")],
  ],
  ["a reversed block", PLAIN, [...BASE, pool(block(42, 40)), SHOP], /no range of/, WORKING],
  [
    "host bits",
    PLAIN,
    [...BASE, pool({ blocks: [{ cidr: "192.0.2.200/28" }] })],
    /host bits/,
    [...BASE, pool({ blocks: [{ cidr: "192.0.2.192/28" }] })],
  ],
  ["a worker's address", PLAIN, [...BASE, pool(block(32, 42))], /address of kw2/, WORKING],
  [
    "a worker's address in MetalLB",
    PLAIN,
    [metalLb("192.0.2.30 - 192.0.2.39"), ADVERTISED],
    /address of kw1/,
    [metalLb("192.0.2.33-192.0.2.39"), ADVERTISED],
  ],
  [
    "MetalLB without an advertisement",
    PLAIN,
    [metalLb("192.0.2.40/32"), SHOP],
    /add an L2Advertisement/,
    [metalLb("192.0.2.40/32"), SHOP, ADVERTISED],
  ],
  [
    "a literal pool in copies",
    withCopies(PLAIN),
    [...WORKING, SHOP],
    /all 3 temporary clusters would announce/,
    [...BASE, FROM_SITE, SHOP],
    withCopies(RANGED),
  ],
  [
    "a pool with a literal end in copies",
    withCopies(RANGED),
    [...BASE, pool({ blocks: [{ start: "${WEB_IP}", stop: "192.0.2.42" }] }), SHOP],
    /all 3 temporary clusters would announce/,
    [...BASE, FROM_SITE, SHOP],
  ],
  [
    "a literal fixed address in copies",
    withCopies(RANGED),
    [...BASE, FROM_SITE, fixed("a", "192.0.2.40")],
    /all 3 temporary clusters would ask .* cluster.loadBalancer.addresses/,
    [...BASE, FROM_SITE, fixed("a", "${WEB_IP}")],
  ],
  ["announcements behind nat", NAT, WORKING, /kw1, kw2 do not leave their nat/, WORKING, PLAIN],
  [
    "a range without its pool",
    RANGED,
    [cilium(), SHOP],
    /site.yaml:4.*cluster.loadBalancer.range: .* copy \S+load-balancer.yaml/,
    [...BASE, FROM_SITE, SHOP],
  ],
  ["a range without a policy", RANGED, [cilium(), FROM_SITE], /copy the/, [...BASE, FROM_SITE]],
  ...[block(40, 41), block(40, 49), block(50, 52), { blocks: [] }].map((blocks): Case => {
    const says = /differ from cluster.loadBalancer.range; write blocks: \$\{LOAD_BAL/;
    return ["a pool beside the range", RANGED, [...BASE, pool(blocks), SHOP], says, WORKING];
  }),
  [
    "a range beside the tree's own settings",
    RANGED,
    [...BASE, OWN_SETTINGS, FROM_SITE, SHOP],
    /If that ConfigMap is your own, write the range into blocks/,
    [...WORKING, OWN_SETTINGS, SHOP],
  ],
  ["a range without announcer", RANGED, [cilium(OFF), pool(), policy()], /leaseDuration/, WORKING],
  [
    "a policy that selects a stopping node",
    RANGED,
    [cilium(), pool(), policy({ nodeSelector: {} })],
    /add \{ key: pulumi-microvm\/stopping, operator: DoesNotExist \}/,
    WORKING,
  ],
  [
    "a Cilium of the site without a range",
    SEEDED(PLAIN),
    [pool(), policy()],
    /gitops.seeds.cilium.values.l2announcements.enabled/,
    [pool(), policy()],
    SEEDED(RANGED),
  ],
])("%s: one warning, and none after its remedy", async (...row) => {
  const [, site, wrong, says, right, after] = row;
  const warnings = await warningsOf(site, wrong);
  expect(warnings).toEqual([expect.stringMatching(says)]);
  expect(warnings[0]).toMatch(/\.yaml:\d+/);
  expect(await warningsOf(after ?? site, right)).toEqual([]);
});

test.each<[string, string, Tree]>([
  ["the template without a range", PLAIN, [...BASE, FROM_SITE]],
  ["the template behind nat", NAT, [...BASE, FROM_SITE]],
  ["BGP", PLAIN, [cilium(OFF), BGP, pool({ blocks: [{ cidr: "10.6.0.0/24" }] }), SHOP]],
  ["BGP for some Services", PLAIN, [cilium(), BGP, pool(), policy(PUBLIC), SHOP]],
  ["a second pool beside the range", RANGED, [...WORKING, pool(block(60, 69), "b")]],
  ["a chart that configures MetalLB", PLAIN, [METAL_LB, release("metallb-config", {}), SHOP]],
  ["MetalLB with values that were not read", PLAIN, [hidden("metallb"), SHOP]],
  ["Traefik with values that were not read", PLAIN, [hidden("traefik")]],
  ["Traefik with a pool", PLAIN, [...WORKING, release("traefik", {})]],
  ["kube-vip", PLAIN, [release("kube-vip", {}), SHOP]],
  ["nodeIPAM", PLAIN, [cilium({ nodeIPAM: { enabled: true } }), SHOP]],
  ["another class", PLAIN, [service("shop", { loadBalancerClass: "tailscale" })]],
  ["a pool in the values of a chart", PLAIN, [release("raw", { resources: [pool()] }), SHOP]],
  [
    "labels that a chart may add",
    PLAIN,
    [...BASE, pool(PUBLIC), release("app", { service: { main: { type: "LoadBalancer" } } })],
  ],
  [
    "a Gateway without a load balancer",
    PLAIN,
    [gateway("envoy"), named("EnvoyProxy", "a", { envoyService: { type: "ClusterIP" } })],
  ],
])("%s has no warning", async (_, site, objects) => {
  expect(await warningsOf(site, objects)).toEqual([]);
});

test("the user's own Flux does not get the range, until the pool states it", async () => {
  expect(await warningsOf(RANGED, [...BASE, FROM_SITE, SHOP], false)).toEqual([
    expect.stringMatching(/a\.yaml:\d+.* without gitops.flux, .*; write blocks: \[\{ start/),
  ]);
  expect(await warningsOf(RANGED, [...WORKING, SHOP], false)).toEqual([]);
  expect(await warningsOf(PLAIN, [...BASE, FROM_SITE], false)).toEqual([]);
});

test("with the user's own Flux, the pool of copies has two variables", async () => {
  const site = withCopies(RANGED).replace("WEB_IP:", "LAST_IP: 192.0.2.42, WEB_IP:");
  expect(await warningsOf(site, [...BASE, FROM_SITE], false)).toEqual([
    expect.stringContaining("as variables of cluster.loadBalancer.addresses"),
  ]);
  const blocks = [{ start: "${WEB_IP}", stop: "${LAST_IP}" }];
  expect(await warningsOf(site, [...BASE, pool({ blocks })], false)).toEqual([]);
});

test("an unread Kustomization may have the pool", async () => {
  const objects = [
    objectOf("OCIRepository", "other", { spec: { url: "oci://example.org/other" } }),
    kustomization("other", ".", "OCIRepository/other"),
    SHOP,
  ];
  expect(await warningsOf(PLAIN, objects)).toEqual([expect.stringContaining("were not read")]);
});

test.each([RANGED, withCopies(RANGED)])("the template fits a site with a range", async (text) => {
  const file = join(treeOf({ "site.yaml": text, "tree/prod/a.yaml": "" }), "site.yaml");
  const { gitOps, ...site } = loadSiteWithWarnings(file).model;
  const tree = { directory: siteTree("templates/site"), path: "gitops/clusters/prod" };
  const settings = { ...gitOps?.settings, HELLO_IP: "192.0.2.40" };
  expect(settings).toHaveProperty("SERVICE_TYPE", "LoadBalancer");
  const said = await saidAbout("", { site, tree, settings }, { ageKey: "k" });
  expect(said).toEqual({ error: "", warnings: [] });
});
