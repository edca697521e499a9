/** Warnings about a cluster. */
import { formatSiteIssue } from "../../../../src/site/parse/issues";
import { parseSiteWithWarnings } from "../../../../src/site/load";
import { renderSiteJson } from "../../../../src/site/siteJson";
import {
  GATEWAY,
  POD_NETWORK,
  SITE,
  endpoint,
  inCluster,
  inVm,
  noEndpoint,
  warningsOf,
  without,
} from "./cases";

describe("warnings", () => {
  const moved = (name: string, to: string) => (text: string) =>
    text.replace(new RegExp(`(  ${name}:\\n    hypervisor: )hv.`), `$1${to}`);
  const tainted =
    (taint: string, ...names: string[]) =>
    (text: string) =>
      names.reduce((site, name) => inVm(name, `taints: ["${taint}"]`)(site), text);

  test.each<[string, (site: string) => string, string[]]>([
    [
      "two controllers",
      (s) => without("kc3", s),
      [
        "x.yaml:3:3 cluster: 2 controllers survive the loss of none, as 1 would; use 1 or " +
          "3 controllers",
      ],
    ],
    [
      "four controllers",
      (s) => s.replace("role: worker", "role: controller+worker"),
      [
        "x.yaml:3:3 cluster: 4 controllers survive the loss of 1, as 3 would; use 3 or 5 " +
          "controllers",
        "cluster: without hv1, the cluster has no quorum: 2 of its 4 " +
          "controllers are there (kc1, kw1)",
      ],
    ],
    [
      "a hypervisor with two of three",
      moved("kc3", "hv2"),
      [
        "cluster: without hv2, the cluster has no quorum: 2 of its 3 " +
          "controllers are there (kc2, kc3)",
      ],
    ],
    [
      "an endpoint that is one of three",
      endpoint("192.0.2.22"),
      ["cluster.api.endpoint: while kc2 is down, kubeconfigs of this cluster reach no API"],
    ],
    [
      "an endpoint whose controller is stopped",
      (text: string) => inVm("kc2", "running: false")(endpoint("192.0.2.22")(text)),
      ["cluster.api.endpoint: kc2 has running: false, so kubeconfigs of this cluster reach no API"],
    ],
    [
      "a worker without a gateway",
      inVm("kw1", "network: { gateway: null }"),
      ["vms.kw1.network.gateway: workers without a gateway have no address in Kubernetes: kw1"],
    ],
    ["one of two workers with a taint", tainted("a:NoSchedule", "kw1"), []],
    [
      "all workers with a taint",
      tainted("a:NoSchedule", "kw1", "kw2"),
      ["x.yaml:34:13 vms.kw1.taints: all workers have taints"],
    ],
    ["all workers with a preference", tainted("a:PreferNoSchedule", "kw1", "kw2"), []],
  ])("%s", (_, edit, expected) => {
    expect(warningsOf(edit(SITE))).toEqual(
      expected.map((part): unknown => expect.stringContaining(part)),
    );
  });

  test("one controller has none, also as the endpoint", () => {
    const alone = without("kc2", without("kc3"));
    expect(warningsOf(noEndpoint(alone))).toEqual([]);
    expect(warningsOf(endpoint("192.0.2.21")(alone))).toEqual([]);
  });

  test("are data with codes, and stop nothing", () => {
    const { model, warnings } = parseSiteWithWarnings(
      without("kc3") + POD_NETWORK + GATEWAY,
      "x.yaml",
    );
    expect(model.vms).toHaveLength(4);
    expect(warnings).toMatchObject([
      { code: "quorum", path: ["cluster"], position: { line: 3, column: 3 } },
    ]);
  });

  test("add-ons need a worker", () => {
    const chart = "{ repository: https://charts, name: cilium, version: 1.19.3 }";
    const addOns = `gitops: { seeds: { cilium: { chart: ${chart} } } }\n${GATEWAY}`;
    const warnings = (text: string): string[] =>
      parseSiteWithWarnings(text + addOns, "x.yaml").warnings.map(formatSiteIssue);
    expect(warnings(SITE)).toEqual([]);
    expect(warnings(without("kw1", without("kw2")))).toEqual([
      expect.stringMatching(/ gitops\.seeds: no add-on can start, because no VM is a worker; set /),
    ]);
  });

  test("workers need a pod network, unless the cluster is taken over", () => {
    const warnings = (text: string): string[] =>
      parseSiteWithWarnings(text + GATEWAY, "x.yaml").warnings.map(({ code }) => code);
    expect(warnings(SITE)).toEqual(["pod-network"]);
    expect(warnings(`${SITE}gitops: { seeds: { openebs: { skip: true } } }\n`)).toEqual([
      "pod-network",
    ]);
    expect(warnings(SITE + POD_NETWORK)).toEqual([]);
    expect(warnings(without("kw1", without("kw2")))).toEqual([]);
    const taken = inCluster(`  caFingerprint: ${Array(32).fill("AB").join(":")}`);
    expect(warnings(taken(SITE))).toEqual([]);
  });
});

test("roles without a cluster are a warning, and Nix gets the roles and no cluster", () => {
  const text = SITE.replace(/cluster:\n(?: {2}.*\n)+/, "");
  const { model, warnings } = parseSiteWithWarnings(text, "x.yaml");
  expect(warnings.map(formatSiteIssue)).toEqual([
    expect.stringMatching(/^x.yaml:9:11 vms.kc1.role: .* no cluster.* kc1, kc2, kc3, kw1, kw2; /),
  ]);
  expect(renderSiteJson(model)).toContain('"role": "controller"');
  expect(renderSiteJson(model)).not.toContain('"cluster"');
});
