/** What the last run has found in the cluster, from both of its sources. */
import * as pulumi from "@pulumi/pulumi";
import { isInstalled, refuseUnlessFluxRuns } from "../../../../components/gitops/installed";
import { releasesWith, stateOf } from "../../../releases";

jest.spyOn(pulumi.log, "warn").mockResolvedValue();

describe.each(releasesWith("state.json"))("the state of %s", (_, recording) => {
  test.each(["resources", "stack outputs"])("has Cilium and Flux in its %s", async (source) => {
    let all = stateOf(recording);
    const mocks = {
      call: jest.fn(() =>
        source === "resources" ? { outputs: Object.fromEntries(all.entries()) } : {},
      ),
      newResource: () => {
        const stack = all.find(({ type }) => type === "pulumi:pulumi:Stack");
        return { id: "", state: { outputs: stack?.outputs } };
      },
    };
    await pulumi.runtime.setMocks(mocks);
    const refuse = () => refuseUnlessFluxRuns({ vms: [], hypervisors: [] }, "no Flux");
    expect(await isInstalled("Helm release kube-system/cilium")).toBe(true);
    expect(await isInstalled("Helm release kube-system/other")).toBe(false);
    await expect(refuse()).resolves.toBeUndefined();
    // A run repeats only a read that has failed.
    expect(mocks.call).toHaveBeenCalledTimes(source === "resources" ? 1 : 3);
    all = all.filter(({ type }) => type === "microvm:index:Seed");
    await pulumi.runtime.setMocks(mocks);
    await expect(refuse()).rejects.toThrow("no Flux");
  });
});
