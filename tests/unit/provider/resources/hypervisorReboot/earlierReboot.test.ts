/**
 * The operation of a cancelled run reboots the host during the next run. That run must end the
 * trial. Otherwise the host reboots again by itself.
 */
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import type { HostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { hypervisorRebootResource } from "../../../../../src/provider/resources/hypervisorReboot";
import { inputs } from "../../../../../src/contract/resources/hypervisorReboot";
import { rebootToTrial } from "../../../../../src/provider/resources/nixosSystem/boot";
import { storePath } from "../../../../grpc/inputs";
import { urn } from "../../../../grpc/providerProcess";
import { MACHINE_ID, healthyFacts } from "../../../../grpc/scriptedHost";
import { contextOf } from "../../context";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  member,
  node,
  observedOf,
} from "../../clusterStandIns";

const [NEW, OLD] = [storePath("new"), storePath("old")];
const wanted = inputs.parse({ host: "h", toplevel: NEW });

/** The trial of NEW was recorded in the first boot. */
function factsOf(bootId: string, booted: string): HostFacts {
  const current = bootId === "first" ? NEW : booted;
  const lines = [
    `boot-id\t${bootId}`,
    `trial\tbooting ${NEW} ${OLD} first`,
    `system\tcurrent\t${current}`,
    `system\tbooted\t${booted}`,
    `system\tcurrent-kernel\t${current}-kernel`,
    `system\tbooted-kernel\t${booted === current ? `${current}-kernel` : storePath("kernel")}`,
  ];
  return parseHostFacts("h", [...healthyFacts().slice(0, -1), ...lines, "probed"], 1);
}

/** A host with the worker w1. A run reads `first` once, and `then` from then on. */
function hostWith(first: HostFacts, then = first) {
  const context = contextOf(urn("HypervisorReboot"));
  const observed = observedOf([node("w1")], [], ["c1"]);
  const cluster = new ClusterStandIn(observed, [member("c1")], new GuestStandIn("c1", EMPTY));
  cluster.config.members["w1"] = { host: "h", address: "192.0.2.21", role: "worker" };
  Object.assign(context.pool, { cluster: () => cluster });
  const target = context.pool.get("h");
  const scripts: string[] = [];
  jest.spyOn(target, "read").mockResolvedValueOnce(first).mockResolvedValue(then);
  jest.spyOn(target, "operate").mockImplementation((_, { script }) => {
    scripts.push(script);
    return Promise.resolve(then);
  });
  return { context, cluster, target, scripts };
}

test.each([
  ["before HypervisorReboot reads it", factsOf("second", NEW)],
  ["while HypervisorReboot waits for its turn", factsOf("first", OLD)],
])("a host that boots %s is confirmed, and its members are awaited", async (_, first) => {
  const { context, cluster, scripts } = hostWith(first, factsOf("second", NEW));
  await hypervisorRebootResource.converge(context, wanted, undefined, undefined);
  expect(scripts).toEqual(["system-confirm", "system-default"]);
  expect(cluster.renewals).toBeGreaterThan(1);
  expect(cluster.done).toEqual([]);
});

test("a host that came back on its previous system is an error", async () => {
  const { context, scripts } = hostWith(factsOf("second", OLD));
  await expect(
    hypervisorRebootResource.converge(context, wanted, undefined, undefined),
  ).rejects.toThrow(`the boot of ${NEW} failed`);
  expect(scripts).toEqual(["system-settle"]);
});

test("a host without members does not reboot a second time", async () => {
  const booted = factsOf("second", NEW);
  const { context, target, scripts } = hostWith(booted);
  const soon = { ...wanted, bootTimeoutSeconds: 1 };
  await rebootToTrial({ context, wanted: soon, machineId: MACHINE_ID, target }, booted);
  expect(scripts).toEqual(["system-confirm"]);
});

describe("with boots that take nearly their whole time limit", () => {
  beforeEach(() => jest.useFakeTimers());
  afterEach(() => jest.useRealTimers());

  test("the error names the rollback, and not a timeout", async () => {
    const before = factsOf("first", OLD);
    const { context, target } = hostWith(before, factsOf("third", OLD));
    // Two boots of 14 seconds, and 15 seconds without a login between them.
    const back = Date.now() + 43_000;
    const read = () => Promise.resolve(Date.now() < back ? before : factsOf("third", OLD));
    jest.spyOn(target, "read").mockImplementation(read);
    const slow = { ...wanted, bootTimeoutSeconds: 15 };
    const reboot = rebootToTrial({ context, wanted: slow, machineId: MACHINE_ID, target }, before);
    await Promise.all([
      expect(reboot).rejects.toThrow(`it came back on ${OLD}`),
      jest.advanceTimersByTimeAsync(45_000),
    ]);
  });
});
