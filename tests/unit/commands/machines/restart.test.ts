/** The consent that `restart` needs if a PVC goes with its pod. */
import { restartCommand } from "../../../../src/commands/machines/restart";
import { withStackHosts } from "../../../../src/commands/stack/state";
import { EXIT } from "../../../../src/commands/terminal/errors";
import { askYesNo } from "../../../../src/commands/terminal/question";
import { planRestart, restartVms } from "../../../../src/provider/commands/restart";

jest.mock("../../../../src/commands/stack/state", () => ({ withStackHosts: jest.fn() }));
jest.mock("../../../../src/commands/pulumi/stacks", () => ({ watchState: jest.fn() }));
jest.mock("../../../../src/commands/terminal/question", () => ({ askYesNo: jest.fn() }));
jest.mock("../../../../src/provider/commands/restart", () => ({
  planRestart: jest.fn(),
  restartVms: jest.fn(),
}));

const PREFIX = "urn:pulumi:prod::site::microvm:index:MicroVm::";
const print = jest.fn();

function restart(yes: boolean): Promise<number> {
  const vm = { urn: `${PREFIX}kw2`, type: "microvm:index:MicroVm", inputs: { name: "kw2" } };
  const state = { prefix: PREFIX, config: {}, resources: [vm] };
  const hosts = { pool: { config: {} }, context: () => ({}) };
  jest.mocked(withStackHosts).mockImplementation((_, __, work) => work(hosts, state));
  jest.mocked(planRestart).mockResolvedValue({
    stages: [[{ name: "kw2", host: "hv2", isRunning: true }]],
    clusterLines: [],
    pvcLosses: [{ name: "shop/data", uid: "1", volume: "pvc-1", isErased: false, node: "kw2" }],
  });
  const during = (_: string, work: () => Promise<unknown>) => work();
  const terminal = { print, note: jest.fn(), during };
  return restartCommand(terminal, ["kw2"], { directory: ".", stack: "prod", yes });
}

test("--yes does not accept the loss, which the plan names with the way to avoid it", async () => {
  await expect(restart(true)).rejects.toMatchObject({ exitCode: EXIT.notReviewed });
  expect(print).toHaveBeenLastCalledWith(
    expect.stringMatching(/shop\/data is being deleted.*starts empty\n.*reattach shop\/data/),
  );
  expect(restartVms).not.toHaveBeenCalled();
});

test("the question names the loss", async () => {
  jest.mocked(askYesNo).mockResolvedValue(false);
  expect(await restart(false)).toBe(EXIT.notReviewed);
  expect(jest.mocked(askYesNo).mock.lastCall?.[0]).toContain("lose the data in shop/data");
});
