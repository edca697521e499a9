/** When a cluster asks the LAN for the addresses of its Services, and which answers count. */
import { inputs } from "../../../../../src/contract/resources/k0sCluster";
import type { Inputs } from "../../../../../src/contract/resources/k0sCluster";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import * as freeRange from "../../../../../src/provider/resources/k0sCluster/freeRange";
import { healthyFacts } from "../../../../grpc/scriptedHost";
import { contextOf } from "../../context";

const WORKER = "02:00:00:00:00:31";
const PRINTER = "52:54:00:00:00:01";
const at = (number: number): string => `198.18.0.${number}`;
const used = (number: number, who: string): string => `used\t${at(number)}\t${who}`;

const cluster = (range: number[], more: object = {}): Inputs =>
  inputs.parse({
    name: "lab",
    endpoint: at(21),
    podNetwork: "",
    serviceNetwork: "",
    nodeLocalLoadBalancing: true,
    members: {
      kc1: { host: "h", address: at(21), role: "controller" },
      kw1: { host: "h", address: at(31), role: "worker" },
    },
    serviceAddresses: range.map(at),
    ...more,
  });

function lanWith(...answers: string[]) {
  const warning = jest.fn();
  const context = contextOf("urn:pulumi:lab::p::microvm:index:K0sCluster::cluster", { warning });
  const host = context.pool.get("h");
  const ask = jest.spyOn(host, "ask").mockResolvedValue(answers);
  jest.spyOn(host, "readAgain").mockResolvedValue(parseHostFacts("h", healthyFacts(), 0));
  const check = (wanted: Inputs, before?: Inputs): Promise<void> =>
    freeRange.refuseUsedServiceAddresses(context, wanted, before);
  return { ask, warning, check, pool: context.pool };
}

test("only new addresses are asked for, all in one round", async () => {
  const { ask, check } = lanWith(used(200, PRINTER));
  await check(cluster([200, 201]), cluster([200, 201]));
  await check(cluster([200]), cluster([200, 201]));
  await check(cluster([200], { addressCheck: "off" }));
  expect(ask).not.toHaveBeenCalled();
  await check(cluster([200, 201, 202]), cluster([200]));
  expect(ask.mock.calls.map((call) => call[2])).toEqual([
    { asked: [201, 202, 31].map(at).join(" ") },
  ]);
});

test("one error names all devices, and both remedies work", async () => {
  const { warning, check } = lanWith(used(202, PRINTER), used(201, PRINTER), used(203, "host"));
  const range = [200, 201, 202, 203];
  const refused = expect(check(cluster(range))).rejects;
  await refused.toThrow(
    /range 198.18.0.201-198.18.0.202 is .* MAC 52:54:00:00:00:01; 198.18.0.203 is .* hypervisor/,
  );
  await refused.toThrow(/Set another loadBalancer.range.*checks.address: warn/);
  await check(cluster([200]));
  expect(warning).not.toHaveBeenCalled();
  await check(cluster(range, { addressCheck: "warn" }));
  expect(warning).toHaveBeenCalledTimes(1);
});

test("a worker that announces an address is no conflict, also without a record", async () => {
  await lanWith(used(200, WORKER), used(31, WORKER)).check(cluster([200]));
  const { check } = lanWith(used(200, PRINTER), used(31, WORKER));
  await expect(check(cluster([200]))).rejects.toThrow("already in use");
});

test("behind a router, only the address of a Service is no conflict", async () => {
  const { check, pool } = lanWith(used(200, "routed"), used(201, "routed"), used(31, "routed"));
  await expect(check(cluster([200]))).rejects.toThrow("behind a router");
  const service = {
    metadata: { namespace: "apps", name: "web", labels: {}, annotations: {} },
    spec: { type: "LoadBalancer" },
    status: { loadBalancer: { ingress: [{ ip: at(200) }] } },
  };
  const list = (path: string) => Promise.resolve(path.endsWith("/services") ? [service] : []);
  Object.assign(pool, { cluster: () => ({ objects: () => ({ list }) }) });
  await check(cluster([200]));
  await expect(check(cluster([200, 201]))).rejects.toThrow("range 198.18.0.201 is already");
});
