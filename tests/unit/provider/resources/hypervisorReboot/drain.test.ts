/** A host reboots only within the disruption of its members, which rollout/disruption tests. */
import { hypervisorRebootResource } from "../../../../../src/provider/resources/hypervisorReboot";
import { checkDrainBeforeRestart } from "../../../../../src/provider/resources/member/drainCheck";
import { rebootToTrial } from "../../../../../src/provider/resources/nixosSystem/boot";
import * as system from "../../../../../src/provider/resources/nixosSystem/switch";
import { disruptMembers } from "../../../../../src/provider/rollout/disruption";

jest.mock("../../../../../src/provider/resources/member/drainCheck");
jest.mock("../../../../../src/provider/resources/nixosSystem/boot");
jest.mock("../../../../../src/provider/resources/nixosSystem/refusals");
jest.mock("../../../../../src/provider/resources/nixosSystem/state");
jest.mock("../../../../../src/provider/resources/nixosSystem/switch");
jest.mock("../../../../../src/provider/rollout/disruption");

const FACTS = { machineId: "m", system: { current: "new", rebootRequired: true } };
const members = {
  c1: { host: "hv1", role: "controller" },
  c2: { host: "hv2", role: "controller" },
  c3: { host: "hv3", role: "controller" },
  w2: { host: "hv2", role: "worker" },
};
const pool = {
  get: () => ({ read: () => FACTS }),
  nameOf: (host: string) => host,
  cluster: () => ({ config: { members } }),
  rollout: jest.fn(),
  clusterLock: {
    hold: (call: object, work: (call: object) => unknown) => work(call),
    confirm: jest.fn(),
  },
};

test("a host reboots only after its members are drained", async () => {
  jest.mocked(system.inHostSlot).mockImplementation((_, work) => work());
  jest.mocked(system.rereadHostFacts).mockResolvedValue(FACTS);
  jest.mocked(system.makeBootDefault).mockResolvedValue(FACTS);
  const converge = () =>
    hypervisorRebootResource.converge({ urn: "", pool }, { host: "hv2", toplevel: "new" });

  jest.mocked(disruptMembers).mockRejectedValueOnce(new Error("w2 cannot be drained"));
  await expect(converge()).rejects.toThrow("cannot be drained");
  expect(rebootToTrial).not.toHaveBeenCalled();

  jest.mocked(disruptMembers).mockImplementationOnce((_, work) => work());
  await converge();
  expect(rebootToTrial).toHaveBeenCalledTimes(1);
  const disruption = { action: "reboot", members: [{ name: "c2" }, { name: "w2" }] };
  expect(jest.mocked(disruptMembers).mock.lastCall?.[0]).toMatchObject(disruption);
});

test("the preview of a reboot refuses what would stop that drain", async () => {
  jest.mocked(checkDrainBeforeRestart).mockRejectedValue(new Error("w2 cannot be drained"));
  const refusal = hypervisorRebootResource.refuse?.({ pool }, { host: "hv2", toplevel: "new" });
  await expect(refusal).rejects.toThrow("cannot be drained");
});
