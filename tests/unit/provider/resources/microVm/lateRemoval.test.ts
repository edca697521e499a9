/** What had to wait on the host changes nothing there, and the provider repeats it. */
import { ProviderError } from "../../../../../base/errors";
import { parseFacts } from "../../../../../clients/host/facts/hostFacts";
import { bind } from "../../../../../provider/lifecycle/lifecycle";
import { makeRecord } from "../../../../../base/ownership";
import type { BoundResource } from "../../../../../provider/lifecycle/resource";
import { microVm } from "../../../../../provider/resources/microVm";
import { volume } from "../../../../../provider/resources/volume";
import { inputs as vmInputs } from "../../../../../contract/resources/microVm";
import type { ValueMap } from "../../../../../base/wire";
import { vm as siteVm, volume as siteVolume } from "../../../../grpc/inputs";
import { urn } from "../../../../grpc/providerProcess";
import { healthyFacts } from "../../../../grpc/scriptedHost";
import { vmFacts } from "../../../../grpc/vmFacts";
import { contextOf } from "../../context";

const CLAIM = `record\thosts\thost\t${makeRecord("u", {})}`;
const FACTS = parseFacts("h", [...healthyFacts(), CLAIM], 1);
const inputs = { ...siteVolume, host: "h", onDelete: "delete" };
const late = new ProviderError("late", "it had to wait");

test.each<[string, BoundResource, ValueMap]>([
  ["volume", bind(volume), inputs],
  ["VM", bind(microVm), { ...siteVm, host: "h" }],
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
  const facts = parseFacts("h", vmFacts({ phase: "ready", hostKey: "ssh-ed25519 AAAA" }), 1);
  jest.spyOn(host, "read").mockResolvedValue(facts);
  const operate = jest.spyOn(host, "operate").mockRejectedValueOnce(late).mockResolvedValue(facts);
  const wanted = vmInputs.parse({ ...siteVm, host: "h", restart: "2" });
  await microVm.converge(context, wanted, undefined, undefined);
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
  await expect(bind(volume).remove(context, inputs, {})).rejects.toThrow("it had to wait");
  expect(operate).toHaveBeenCalledTimes(1);
});
