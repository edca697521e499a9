/** The endpoint does not go away silently. */
import { inputs } from "../../../../../src/contract/resources/k0sCluster";
import type { Inputs } from "../../../../../src/contract/resources/k0sCluster";
import { checkApiEndpoint } from "../../../../../src/provider/resources/k0sCluster/endpoint";
import { contextOf } from "../../context";

const [ONE, TWO] = ["192.0.2.21", "192.0.2.22"];
const kc1 = { host: "h", address: ONE, role: "controller" };
const kc2 = { ...kc1, address: TWO };
const DNS: Record<string, string[]> = { one: [ONE], two: [TWO], both: [ONE, TWO] };

const site = (endpoint: string, members: object = { kc1, kc2 }, sans: string[] = []): Inputs =>
  inputs.parse({
    ...{ name: "production", endpoint, members, sans },
    ...{ podNetwork: "", serviceNetwork: "", nodeLocalLoadBalancing: true },
  });

async function warnings(before: Inputs, wanted: Inputs, closed?: string): Promise<string> {
  const said: string[] = [];
  const context = contextOf("urn", { warning: (_, text) => said.push(text) });
  Object.assign(context.pool, { closed: () => closed });
  await checkApiEndpoint(context, wanted, before, (name) => Promise.resolve(DNS[name] ?? []));
  return said.join("\n");
}

test.each([
  ["leaves", { kc2 }],
  ["leaves", { kc1: { ...kc1, role: "worker" }, kc2 }],
  ["gets another address", { kc1: { ...kc1, address: "192.0.2.29" }, kc2 }],
])("the controller of the endpoint %s only with another endpoint", async (event, members) => {
  await expect(warnings(site(ONE), site(ONE, members))).rejects.toThrow(
    new RegExp(`address of kc1, which ${event}: [^]*cluster.api.endpoint .*${TWO} \\(kc2\\)`),
  );
  expect(await warnings(site(ONE), site(TWO, members))).toMatch(
    /existing kubeconfigs stop working: their endpoint 192.0.2.21 [^]*stack output kubeconfig/,
  );
});

test("a DNS name counts by the addresses that it resolves to", async () => {
  const leave = (name: string) => warnings(site(name), site(name, { kc2 }));
  await expect(leave("one")).rejects.toThrow(/resolves to the address of kc1[^]*Point one /);
  expect(await leave("both")).toContain("clients would fail at times");
  expect([await leave("two"), await leave("unknown")]).toEqual(["", ""]);
});

test("a stop and a forgotten hypervisor are warnings", async () => {
  const stopped = site(ONE, { kc1: { ...kc1, running: false }, kc2 });
  expect(await warnings(site(ONE), stopped)).toContain("kc1, which stops: no kubeconfig");
  expect(await warnings(site(ONE), site(ONE, { kc2 }), "forgotten")).toContain("which is lost");
});

test("an old endpoint must stay in the certificate", async () => {
  expect(await warnings(site("two"), site(ONE))).toContain("two is not in cluster.api.sans");
  expect(await warnings(site("two"), site(ONE, undefined, ["two"]))).toBe("");
});

test.each([
  ["another controller leaves", site(ONE, { kc1 })],
  ["its controller is renamed", site(ONE, { kc9: kc1, kc2 })],
  ["the old endpoint still has its controller", site(TWO)],
])("nothing is said if %s", async (_, wanted) => {
  expect(await warnings(site(ONE), wanted)).toBe("");
});
