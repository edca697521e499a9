/** The commands `claims` with the real K8up, restic and S3 server: claims/harness.ts. */
import type { Terminal } from "../../operations/terminal/terminal";
import type { PersistentVolume } from "../../clients/kube/volumes";
import { soakDescribe } from "../selection";
import { testChoiceOfSnapshot } from "./claims/choice";
import { testCopies } from "./claims/copies";
import { testDailyCheck } from "./claims/dailyCheck";
import { testDatabases } from "./claims/databases";
import { backups as mockCluster } from "./claims/harness";
import { testInterruptedRestores } from "./claims/interruptions";
import { testLines } from "./claims/lines";
import { testNeighbours, testUpkeep } from "./claims/neighbours";
import { testRepository } from "./claims/repository";
import { testPodSettings } from "./claims/settings";

// There is no stack, and no worker to log in to.
jest.mock("../../operations/pulumi/selection", () => ({ resolveStack: () => ({}) }));
jest.mock("../../operations/stack/cluster", () => ({
  withStackCluster: (terminal: Terminal, _: unknown, work: (cluster: object) => unknown) =>
    work({ context: mockCluster.context(terminal) }),
}));
// The ending needs both. tests/unit/operations/ending has its cases, and the drill runs it.
jest.mock("../../operations/ending/baseline", () => ({ takeBaseline: () => undefined }));
jest.mock("../../operations/ending/ending", () => ({ endCommand: () => 0 }));
jest.mock("../../observation/apps", () => ({
  isVolumeDataGone: (_: unknown, { metadata }: PersistentVolume) =>
    mockCluster.goneVolumes.has(metadata.name),
}));

jest.setTimeout(600_000);
// The first run builds K8up and the S3 server.
beforeAll(() => mockCluster.start(), 1_800_000);
afterAll(() => mockCluster.stop());

// These tests run side by side, because K8up looks at its jobs only every five seconds.
describe("backups of claims", () => {
  testChoiceOfSnapshot();
  testLines();
  testNeighbours();
  testRepository();
  testDatabases();
  testCopies();
  testInterruptedRestores();
});
soakDescribe("the settings of the pods", testPodSettings);
describe("the upkeep", testUpkeep);
describe("the daily check", testDailyCheck);
