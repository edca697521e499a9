/** What a preview says about a changed range of Services. */
import { clusterConfigSchema } from "../../../../../src/contract/resources/config";
import * as serviceRange from "../../../../../src/provider/resources/k0sCluster/serviceRange";
import { serviceObject } from "../../../../serviceObjects";
import { contextOf } from "../../context";

const at = (number: number): string => `192.0.2.${number}`;
const SERVICES = [
  serviceObject("gateway", { address: at(200), spec: { loadBalancerIP: at(200) } }),
  serviceObject("shop", { address: at(201) }),
].map((one) => ({ ...one, metadata: { ...one.metadata, labels: {}, annotations: {} } }));

/** `change` starts from the range .200 to .202. */
function clusterOf(running = true) {
  const warnings: string[] = [];
  const context = contextOf("K0sCluster", { warning: (_, text) => void warnings.push(text) });
  const members = { kc1: { host: "h", address: at(21), role: "controller", running } };
  const config = clusterConfigSchema.parse({ name: "lab", members, drain: {}, running });
  const list = jest.fn((path: string) =>
    Promise.resolve(path.endsWith("/services") ? SERVICES : []),
  );
  Object.assign(context.pool, {
    config: { ...context.pool.config, cluster: config },
    cluster: () => ({ config, objects: () => ({ list }) }),
  });
  const change = (range?: number[]): Promise<void> =>
    serviceRange.checkServiceRangeChange(
      context,
      { name: "lab", ...(range && { serviceAddresses: range.map(at) }) },
      { serviceAddresses: [200, 201, 202].map(at) },
    );
  return { warnings, list, change };
}

test("a smaller range names only the Services that lose their address", async () => {
  const { warnings, change } = clusterOf();
  await change([200, 201]);
  expect(warnings).toEqual([]);
  await change([200]);
  expect(warnings).toEqual([
    expect.stringMatching(/from Services:\n +default\/shop loses 192.0.2.201\n +Each gets/),
  ]);
});

test("without the key, all Services lose their address", async () => {
  const { warnings, change } = clusterOf();
  await change();
  expect(warnings).toEqual([
    "lab: without cluster.loadBalancer, Services get no address:\n" +
      "  default/gateway loses 192.0.2.200, which it asks for\n" +
      "  default/shop loses 192.0.2.201",
  ]);
});

test("a stopped API refuses a change, but not the same range", async () => {
  const { list, change } = clusterOf(false);
  await expect(change([200])).rejects.toThrow("cannot change while the site stops the API");
  await change([200, 201, 202]);
  expect(list).not.toHaveBeenCalled();
});

test("the same or a larger range makes no request", async () => {
  const { warnings, list, change } = clusterOf();
  await change([200, 201, 202]);
  await change([200, 201, 202, 203]);
  expect(list).not.toHaveBeenCalled();
  expect(warnings).toEqual([]);
});
