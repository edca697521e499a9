/** What had to wait on the host changes nothing there, and the provider repeats it. */
import { ProviderError } from "../../../../../src/base/errors";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { withPulumiLifecycle } from "../../../../../src/provider/lifecycle/lifecycle";
import { makeOwnershipRecord } from "../../../../../src/base/ownership";
import type { ResourceHandler } from "../../../../../src/provider/lifecycle/resource";
import { microVmResource } from "../../../../../src/provider/resources/microVm";
import { volumeResource } from "../../../../../src/provider/resources/volume";
import { inputs as vmInputs } from "../../../../../src/contract/resources/microVm";
import type { WireMap } from "../../../../../src/base/wire";
import { vm as siteVm, volume as siteVolume } from "../../../../grpc/inputs";
import { urn } from "../../../../grpc/providerProcess";
import { healthyFacts } from "../../../../grpc/scriptedHost";
import { vmFacts } from "../../../../grpc/vmFacts";
import { contextOf } from "../../context";

const CLAIM = `record\thosts\thost\t${makeOwnershipRecord("u", {})}`;
const FACTS = parseHostFacts("h", [...healthyFacts(), CLAIM], 1);
const inputs = { ...siteVolume, host: "h", onDelete: "delete" };
const late = new ProviderError("late", "it had to wait");

test.each<[string, ResourceHandler, WireMap]>([
  ["volume", withPulumiLifecycle(volumeResource), inputs],
  ["VM", withPulumiLifecycle(microVmResource), { ...siteVm, host: "h" }],
])("the removal of a %s is repeated until it did not have to wait", async (_, resource, wanted) => {
  const context = contextOf("u");
  const host = context.pool.get("h");
  jest.spyOn(host, "read").mockResolvedValue(FACTS);
  const operate = jest.spyOn(host, "operate").mockRejectedValueOnce(late).mockResolvedValue(FACTS);
  await resource.remove(context, wanted, {});
  expect(operate).toHaveBeenCalledTimes(2);
});

test("a VM's restart is repeated if it had to wait", async () => {
  const context = contextOf(urn("MicroVm"));
  const host = context.pool.get("h");
  const facts = parseHostFacts("h", vmFacts({ phase: "ready", hostKey: "ssh-ed25519 AAAA" }), 1);
  jest.spyOn(host, "read").mockResolvedValue(facts);
  const operate = jest.spyOn(host, "operate").mockRejectedValueOnce(late).mockResolvedValue(facts);
  const wanted = vmInputs.parse({ ...siteVm, host: "h", restart: "2" });
  await microVmResource.converge(context, wanted, undefined, undefined);
  expect(operate).toHaveBeenCalledTimes(2);
});

test("a removal is not repeated after a cancellation", async () => {
  const cancellation = new AbortController();
  const context = { ...contextOf("u"), signal: cancellation.signal };
  const host = context.pool.get("h");
  jest.spyOn(host, "read").mockResolvedValue(FACTS);
  const operate = jest.spyOn(host, "operate").mockImplementation(() => {
    cancellation.abort();
    return Promise.reject(late);
  });
  await expect(withPulumiLifecycle(volumeResource).remove(context, inputs, {})).rejects.toThrow(
    "it had to wait",
  );
  expect(operate).toHaveBeenCalledTimes(1);
});
