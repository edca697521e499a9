/** The Services that the preview of a reboot names. */
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { KubeRestClient } from "../../../../../src/clients/kube/objectClient";
import type { KubeRequestSender } from "../../../../../src/clients/kube/objectClient";
import { inputs } from "../../../../../src/contract/resources/hypervisorReboot";
import { hypervisorRebootResource } from "../../../../../src/provider/resources/hypervisorReboot";
import { storePath } from "../../../../grpc/inputs";
import { urn } from "../../../../grpc/providerProcess";
import { healthyFacts } from "../../../../grpc/scriptedHost";
import { ANNOUNCED, listIn } from "../../../../serviceObjects";
import { contextOf } from "../../context";
import { ClusterStandIn, EMPTY, GuestStandIn, member, observedOf } from "../../clusterStandIns";

const SYSTEM = storePath("system");
const KERNELS = [
  `system\tcurrent\t${SYSTEM}`,
  `system\tbooted\t${storePath("old")}`,
  `system\tcurrent-kernel\t${storePath("new-kernel")}`,
  `system\tbooted-kernel\t${storePath("old-kernel")}`,
];
const FACTS = parseHostFacts("h", [...healthyFacts().slice(0, -1), ...KERNELS, "probed"], 1);

const LISTS = { ...ANNOUNCED, pods: [], persistentvolumes: [] };
const api: KubeRequestSender = {
  request: (_, { path }) =>
    Promise.resolve({ status: 200, body: JSON.stringify(listIn(LISTS, path)) }),
};

test.each([
  [["kc1"], ["while h reboots (announcements need the API)"]],
  [["kw1", "kw2"], ["while h reboots (no other node can announce)"]],
  [["kw1"], []],
])("the reboot of a hypervisor with %j", async (own, occasions) => {
  const notice = jest.fn();
  const context = contextOf(urn("HypervisorReboot"), { notice });
  const workers = ["kw1", "kw2"].map((name) => ({
    name,
    role: "worker" as const,
    isHealthy: true,
    hasLostData: false,
    runs: undefined,
  }));
  const members = [member("kc1"), ...workers];
  const guest = new GuestStandIn("kc1", EMPTY);
  const cluster = new ClusterStandIn(observedOf([], [], ["kc1"]), members, guest);
  for (const { name, role } of members) {
    const host = own.includes(name) ? "h" : "other";
    cluster.config.members[name] = { host, address: "192.0.2.21", role };
  }
  Object.assign(cluster, { objects: () => new KubeRestClient(api, context) });
  Object.assign(context.pool, { cluster: () => cluster });
  jest.spyOn(context.pool.get("h"), "read").mockResolvedValue(FACTS);
  const wanted = inputs.parse({ host: "h", toplevel: SYSTEM });
  const change = { isNew: true, inputs: wanted, observed: undefined, before: undefined };

  const text = await hypervisorRebootResource.explain?.(context, change);

  expect(text?.split("\n").slice(1)).toEqual(
    occasions.map((when) => `can be unreachable: default/shop: ${when}`),
  );
  const services = [{ name: "default/shop", occasions }];
  expect(notice).toHaveBeenCalledWith({ kind: "services", urn: context.urn, services });
});
