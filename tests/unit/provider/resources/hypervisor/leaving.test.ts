/** What the hypervisor says about VMs and volumes that its site does not have. */
import { inputs } from "../../../../../src/contract/resources/hypervisor";
import { makeOwnershipRecord } from "../../../../../src/base/ownership";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { hypervisorResource } from "../../../../../src/provider/resources/hypervisor";
import { storePath } from "../../../../grpc/inputs";
import { urn } from "../../../../grpc/providerProcess";
import { MACHINE_ID, healthyFacts } from "../../../../grpc/scriptedHost";
import { contextOf } from "../../context";

const IMAGE = "/var/lib/microvms/kc1/var.img";
const kc1 = { name: "kc1", memoryMiB: 128, ip: "192.0.2.21", mac: "02:00:00:00:00:21" };
const host = { host: "h", bridge: "br0", nic: "eno1" };
const before = inputs.parse({
  ...host,
  system: storePath("new"),
  wants: [{ ...kc1, volumes: [{ image: IMAGE, sizeMiB: 1 }] }],
});
const empty = inputs.parse(host);

const vm = (owner = urn("MicroVm")): string =>
  `record\tvms\tkc1\t${makeOwnershipRecord(owner, {})}`;
const volume = (onDelete: string): string =>
  `record\tvolumes\tkc1.var\t${makeOwnershipRecord(urn("Volume"), { image: IMAGE, onDelete })}`;
const PRESENT = `image\t${IMAGE}\t1048576\t8`;

function contextWith(lines: string[], said: string[] = []) {
  const say = (_: string, text: string): void => void said.push(text);
  const context = contextOf(urn("Hypervisor"), { warning: say, info: say });
  const facts = parseHostFacts("h", [...healthyFacts(), ...lines], Date.now() / 1000);
  jest.spyOn(context.pool.get("h"), "read").mockResolvedValue(facts);
  return context;
}

const preview = async (lines: string[], wanted = empty, said: string[] = []): Promise<unknown> =>
  hypervisorResource.foresee?.(contextWith(lines, said), {
    isNew: false,
    inputs: wanted,
    observed: undefined,
    before,
  });

test.each<[string, string[], RegExp]>([
  ["a missing image", [volume("delete")], /kc1\.var .* is missing: is its disk mounted/],
  ["a link", [volume("trash"), PRESENT, "link\tkc1/var.img\t/srv/a"], /is a link to \/srv\/a/],
  ["a system on trial", ["record\tsystems\tnixos\t{}", "trial\tswitching a b c"], /a is not over/],
])("the preview refuses the deletion of %s", async (_, lines, text) => {
  await expect(preview(lines)).rejects.toThrow(text);
  await expect(preview(lines, before)).resolves.toBeUndefined();
});

test.each<[string, string[], RegExp]>([
  ["a VM without a record", ["link\tkc1/current\t/nix/store/a"], /kc1.* no ownership record/],
  ["another stack's VM", [vm(urn("MicroVm").replace("test::", "prod::"))], /belongs to .*prod/],
])("the preview warns of the deletion of %s", async (_, lines, text) => {
  const said: string[] = [];
  await preview(lines, before, said);
  await preview(lines, empty, said);
  expect(said).toEqual([expect.stringMatching(text)]);
});

test("the preview accepts deletions that work, and a rename", async () => {
  await expect(preview([vm(), volume("delete"), PRESENT])).resolves.toBeUndefined();
  await expect(preview([vm(), volume("retain")])).resolves.toBeUndefined();
  const volumes = [{ image: IMAGE.replace("kc1", "kc2"), sizeMiB: 1 }];
  const wants = [{ ...kc1, name: "kc2", volumes }];
  const renamed = inputs.parse({ ...host, wants, renamedVms: { kc2: "kc1" } });
  await expect(preview([vm(), volume("delete")], renamed)).resolves.toBeUndefined();
});

test("a refresh names what the stack has on the host besides its recorded inputs", async () => {
  const said: string[] = [];
  const context = contextWith([vm(), volume("retain")], said);
  const recorded = { machineId: MACHINE_ID, hostname: "h", verdicts: {}, ownership: "owned" };
  await hypervisorResource.observe(context, before, recorded);
  await hypervisorResource.observe(context, empty, recorded, before);
  expect(said).toEqual([]);
  await hypervisorResource.observe(context, empty, recorded);
  expect(said).toEqual([
    expect.stringContaining("but it has them: kc1. An up keeps those that the site has"),
    expect.stringContaining("did not ask for: kc1.var"),
  ]);
  // A refused removal leaves the same inputs, and the VM in the state.
  expect(said.join()).not.toContain("the state");
});
