/** With another Git server, an `up` of the main branch can come between a hold and its merge. */
import { getPvc } from "../../../../../src/clients/kube/volumes";
import { beginRenames } from "../../../../../src/pvcs/provider/renames";
import { fluxWatchResource } from "../../../../../src/provider/resources/flux/watch";

jest.mock("../../../../../src/clients/kube/volumes", () => ({
  ...jest.requireActual<object>("../../../../../src/clients/kube/volumes"),
  getPvc: jest.fn(),
}));
jest.mock("../../../../../src/pvcs/provider/renames");
jest.mock("../../../../../src/provider/resources/flux/report");
jest.mock("../../../../../src/provider/resources/flux/sync", () => ({
  withFluxApiErrors: (_: unknown, work: () => unknown) => work(),
}));

const dropped = { claim: "store/data", volume: "pvc-1", step: "drop", isOpen: true };

test.each([
  ["keeps the hold of a PVC that Flux has not made yet", undefined, []],
  ["ends the hold of a PVC that a revert has left", {}, [dropped]],
])("a tree without the rename %s", async (_, claim, ended) => {
  jest.mocked(getPvc).mockResolvedValue(claim);
  await fluxWatchResource.converge({}, { renames: [dropped] });
  expect(beginRenames).toHaveBeenLastCalledWith({}, ended);
});
