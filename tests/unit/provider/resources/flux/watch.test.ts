/** With another Git server, an `up` of the main branch can come between a hold and its merge. */
import { getPvc } from "../../../../../clients/kube/volumes";
import { beginRenames } from "../../../../../provider/resources/flux/renames";
import { fluxWatchResource } from "../../../../../provider/resources/flux/watch";

jest.mock("../../../../../clients/kube/volumes", () => ({
  ...jest.requireActual<object>("../../../../../clients/kube/volumes"),
  getPvc: jest.fn(),
}));
jest.mock("../../../../../provider/resources/flux/renames");
jest.mock("../../../../../provider/resources/flux/report");
jest.mock("../../../../../provider/resources/flux/sync", () => ({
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
