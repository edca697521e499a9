/** A running member of a cluster goes down only in its turn: not for a rename, nor for a reboot. */
import type { HostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { checkVmRename } from "../../../../../src/provider/resources/vm/rename";
import { runningLeavingMembers } from "../../../../../src/provider/resources/nixosSystem/refusals";
import { vmFacts } from "../../../../grpc/vmFacts";

const URN = "urn:pulumi:lab::site::microvm:index:MicroVm::w1";

function facts(active: "active" | "inactive", member?: string): HostFacts {
  const vm = { name: "w1", urn: URN, phase: "ready", active, hostKey: "ssh-ed25519 AAAA" } as const;
  return parseHostFacts("hv1", vmFacts({ ...vm, ...(member && { member }) }), 1);
}

const MEMBER = "production";
const rename = { host: "hv1", machineId: "0", name: "w9", renamedFrom: "w1" };

test("a rename stops the VM, so a member that runs is refused", () => {
  expect(() => checkVmRename(facts("active", MEMBER), rename, URN)).toThrow(
    /VM w1 cannot be renamed to w9 while it runs as a member of a cluster[^]*running: false/,
  );
  expect(() => checkVmRename(facts("inactive", MEMBER), rename, URN)).not.toThrow();
  expect(() => checkVmRename(facts("active"), rename, URN)).not.toThrow();
});

test("members that leave the site still run during a reboot", () => {
  expect(runningLeavingMembers(facts("active", MEMBER), ["w2"])).toEqual(["w1"]);
  expect(runningLeavingMembers(facts("active", MEMBER), ["w1", "w2"])).toEqual([]);
  expect(runningLeavingMembers(facts("inactive", MEMBER), [])).toEqual([]);
  expect(runningLeavingMembers(facts("active"), [])).toEqual([]);
});
