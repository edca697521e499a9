/** A reboot that had to wait on its hypervisor changes nothing: the cluster must allow it again. */
import { ProviderError } from "../../../../../src/base/errors";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { hypervisorRebootResource } from "../../../../../src/provider/resources/hypervisorReboot";
import { inputs } from "../../../../../src/contract/resources/hypervisorReboot";
import { rebootToTrial } from "../../../../../src/provider/resources/nixosSystem/boot";
import { storePath } from "../../../../grpc/inputs";
import { urn } from "../../../../grpc/providerProcess";
import { healthyFacts } from "../../../../grpc/scriptedHost";
import { contextOf } from "../../context";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  member,
  node,
  observedOf,
} from "../../clusterStandIns";

jest.mock("../../../../../src/provider/resources/nixosSystem/boot");

const SYSTEM = storePath("system");
/** The booted kernel differs from the kernel of the host's system. */
const FACTS = parseHostFacts(
  "h",
  [
    ...healthyFacts().slice(0, -1),
    `system\tcurrent\t${SYSTEM}`,
    `system\tbooted\t${storePath("old")}`,
    `system\tcurrent-kernel\t${storePath("new-kernel")}`,
    `system\tbooted-kernel\t${storePath("old-kernel")}`,
    "probed",
  ],
  1,
);

test("its members are drained again before it is repeated", async () => {
  const context = contextOf(urn("HypervisorReboot"));
  const { hasLostData, runs } = member("w1");
  const workers = ["w1", "w2"].map((name) => {
    return { name, role: "worker" as const, isHealthy: true, hasLostData, runs };
  });
  const observed = observedOf([node("w1"), node("w2")], [], ["c1"]);
  const controller = new GuestStandIn("c1", EMPTY);
  const cluster = new ClusterStandIn(observed, [member("c1"), ...workers], controller);
  cluster.config.members["c1"] = { host: "hv2", address: "192.0.2.11", role: "controller" };
  cluster.config.members["w1"] = { host: "h", address: "192.0.2.21", role: "worker" };
  cluster.config.members["w2"] = { host: "hv2", address: "192.0.2.22", role: "worker" };
  const host = context.pool.get("h");
  jest.spyOn(host, "read").mockResolvedValue(FACTS);
  jest.spyOn(host, "operate").mockResolvedValue(FACTS);
  Object.assign(context.pool, { cluster: () => cluster });
  jest
    .mocked(rebootToTrial)
    .mockRejectedValueOnce(new ProviderError("late", "it had to wait"))
    .mockResolvedValueOnce(FACTS);
  const wanted = inputs.parse({ host: "h", toplevel: SYSTEM });
  await hypervisorRebootResource.converge(context, wanted, undefined, undefined);
  expect(rebootToTrial).toHaveBeenCalledTimes(2);
  expect(cluster.done).toEqual(["cordon w1", "uncordon w1", "cordon w1", "uncordon w1"]);
});
