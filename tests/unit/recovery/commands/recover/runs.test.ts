/** Nobody reviews the runs of Pulumi in a recovery, so none may make an unlisted deletion. */
import { makePreviewReport } from "../../../../../src/commands/deploy/preview";
import { followProgress } from "../../../../../src/commands/plan/progress/follow";
import { runPulumiUp } from "../../../../../src/commands/pulumi/engine";
import { urnLabel } from "../../../../../src/commands/pulumi/urn";
import { runRecoveryUp } from "../../../../../src/recovery/commands/recover/runs";
import { EXIT } from "../../../../../src/commands/terminal/errors";

jest.mock("../../../../../src/commands/deploy/preview", () => ({ makePreviewReport: jest.fn() }));
jest.mock("../../../../../src/commands/plan/progress/follow");
jest.mock("../../../../../src/commands/pulumi/engine");
jest.mock("../../../../../src/commands/pulumi/stackLock");
jest.mock("../../../../../src/commands/pulumi/stacks", () => ({
  watchState: () => jest.fn(),
  exportAfterSuccessfulUp: jest.fn(),
}));
jest.mock("../../../../../src/commands/stack/site", () => ({ readSiteQuietly: () => ({}) }));

const urnOf = (type: string, name: string) => `urn:pulumi:lab::site::${type}::${name}`;
const FLUX_DELETES = { basis: { fluxDeletions: ["Deployment shop/web"] } };

function run({ confirmation = {}, model = {}, isClusterReplaced = false }) {
  jest.mocked(runPulumiUp).mockReset().mockResolvedValue({ exitCode: 0 });
  jest.mocked(makePreviewReport).mockResolvedValue({
    state: "whole",
    hash: { entries: { a: "" } },
    refusals: [],
    model: { changes: [{}], machines: [], volumes: [], ...model },
    confirmation: { removals: {}, wipes: {}, ...confirmation },
  });
  const { signal } = new AbortController();
  return runRecoveryUp({ flags: {}, model: {}, signal, record: { isClusterReplaced } });
}

test.each([
  ["kw3", { confirmation: { removals: { [urnOf("microvm:index:MicroVm", "kw3")]: {} } } }],
  ["kw1.data", { confirmation: { wipes: { [urnOf("microvm:index:Volume", "kw1.data")]: {} } } }],
  ["1 PVC", { model: { claimLosses: [{}] }, isClusterReplaced: true }],
  ["objects of Flux", { confirmation: FLUX_DELETES }],
])("a preview that deletes %s is not applied", async (lost, preview) => {
  await expect(run(preview)).rejects.toMatchObject({
    message: expect.stringMatching(RegExp(`did not list: .*${lost}`)),
    exitCode: EXIT.notReviewed,
  });
  expect(runPulumiUp).not.toHaveBeenCalled();
});

test.each([
  ["nothing", {}],
  ["a provider", { confirmation: { removals: { [urnOf("pulumi:providers:microvm", "a")]: {} } } }],
  ["objects of a restored cluster", { confirmation: FLUX_DELETES, isClusterReplaced: true }],
])("a preview that deletes %s is applied", async (_, preview) => {
  expect(await run(preview)).toBe("changed");
  expect(jest.mocked(runPulumiUp).mock.calls).toMatchObject([
    [{ settings: { isRecovery: true } }, undefined],
  ]);
});

test("a run shows the warnings of its plan, which is not printed", async () => {
  const urn = urnOf("microvm:index:GitSeed", "tree");
  const text = "the Secret shop/key is not encrypted";
  await run({ model: { warnings: [{ resource: urnLabel(urn), text }] } });
  const shown = jest.mocked(followProgress).mock.lastCall?.[2];
  expect(shown?.isKnown?.({ urn, text, severity: "warning" })).toBe(false);
});
