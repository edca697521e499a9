/** When a refresh looks at Gitea's disk. tests/kube/giteaVolume.test.ts has what follows. */
import {
  findGiteaVolumeFault,
  nodePinnedInValues,
} from "../../../../../src/pvcs/provider/gitea/canStart";
import { observeGiteaVolume } from "../../../../../src/pvcs/provider/gitea/newVolume";

jest.mock("../../../../../src/pvcs/provider/gitea/canStart");
afterEach(() => jest.restoreAllMocks());

test("in a recovery, a workload that seems ready does not vouch for its volume", async () => {
  jest.mocked(nodePinnedInValues).mockReturnValue("kw1");
  jest.mocked(findGiteaVolumeFault).mockResolvedValue({ kind: "gone" });
  const observe = (isRecovery: boolean) =>
    observeGiteaVolume(
      { run: { isRecovery } },
      { owner: "pulumi", values: "{}" },
      {},
      { workloads: [] },
    );
  expect(await observe(false)).toBeUndefined();
  expect(await observe(true)).toEqual({ kind: "gone" });
});
