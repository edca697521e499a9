/** `cluster.api.virtualIp`: what the controllers get, and its rules. */
import { z } from "zod";
import { renderSiteJson } from "../../../../src/site/siteJson";
import { parseSite } from "../../../siteFiles";
import { GATEWAY, SITE, faultsOf, inCluster, inVm, warningsOf } from "./cases";

const withApi = (...lines: string[]): string =>
  SITE.replace("endpoint: 192.0.2.20", lines.join("\n    "));
const VIRTUAL = withApi("virtualIp: 192.0.2.20");

const json = z.object({ machines: z.record(z.string(), z.object({ cluster: z.looseObject({}) })) });
const sliceOf = (text: string, vm = "kc1") =>
  json.parse(JSON.parse(renderSiteJson(parseSite(text, "x.yaml")))).machines[vm]?.cluster;

test("it is the endpoint, and all controllers get the same VRRP settings", () => {
  const text = VIRTUAL + GATEWAY;
  const virtualIp = { address: "192.0.2.20", prefixLength: 24, routerId: 20, password: "10f1e2f0" };
  expect(sliceOf(text)).toEqual({ ...sliceOf(SITE), virtualIp });
  expect(sliceOf(text, "kc3")).toEqual(sliceOf(text));
  expect(sliceOf(text, "kw1")).toEqual(sliceOf(SITE, "kw1"));
  expect(sliceOf(withApi("virtualIp: 192.0.2.20/24") + GATEWAY)).toEqual(sliceOf(text));
  expect(warningsOf(VIRTUAL)).toEqual([]);
});

test("beside another endpoint, it is in the certificate", () => {
  const text = withApi(
    "virtualIp: 192.0.2.20/32",
    "virtualRouterId: 51",
    "endpoint: k.example.org",
  );
  expect(sliceOf(text)).toMatchObject({
    endpoint: "k.example.org",
    sans: ["192.0.2.20"],
    virtualIp: { prefixLength: 32, routerId: 51 },
  });
});

test("a controller without a gateway names its card", () => {
  expect(sliceOf(VIRTUAL)).toMatchObject({ virtualIp: { interface: "02:00:00:00:00:21" } });
});

test("the router id is never 0", () => {
  const text = `${withApi("virtualIp: 192.0.3.0")}network: { cidr: 192.0.2.0/23 }\n`;
  expect(sliceOf(text)).toMatchObject({ virtualIp: { prefixLength: 23, routerId: 255 } });
});

test.each([
  [withApi("virtualIp: k.example.org"), "virtualIp: is not an IPv4 address"],
  [withApi("virtualIp: 192.0.2.20/33"), "virtualIp: is not an IPv4 address"],
  [withApi("virtualIp: 192.0.2.20/16"), "virtualIp: has another prefix than"],
  [withApi("virtualIp: 192.0.2.255"), "virtualIp: 192.0.2.255 is not a host address"],
  [withApi("virtualIp: 10.244.0.9"), "virtualIp: 10.244.0.9 is not a host address"],
  [withApi("virtualIp: 192.0.2.31"), "virtualIp: 192.0.2.31 is the address of kw1"],
  [withApi("virtualIp: 192.0.2.12"), "virtualIp: 192.0.2.12 is the address of hv2"],
  [withApi("virtualIp: 192.0.2.1") + GATEWAY, "virtualIp: 192.0.2.1 is the address of the gateway"],
  [`${VIRTUAL}network: { nameservers: [192.0.2.20] }`, "is the address of a name server"],
  [
    inVm(
      "kc3",
      "network: { cidr: 192.0.2.20/30 }",
    )(VIRTUAL)
      .replace(".2.23", ".2.22")
      .replace(".2.22", ".2.24"),
    "the network of kc3",
  ],
  [withApi("endpoint: 192.0.2.20", "virtualRouterId: 5"), "virtualRouterId: needs a virtual IP"],
  [withApi("virtualIp: 192.0.2.20", "virtualRouterId: 256"), "cluster.api.virtualRouterId: "],
])("fault %#", (text, fault) => {
  expect(faultsOf(text)).toEqual([expect.stringContaining(fault)]);
});

test("without node-local load balancing, it causes a warning", () => {
  expect(warningsOf(inCluster("  nodeLocalLoadBalancing: false")(VIRTUAL))).toEqual([
    expect.stringContaining("cluster.api.virtualIp: without nodeLocalLoadBalancing"),
  ]);
});
