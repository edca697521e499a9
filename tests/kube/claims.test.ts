/** The commands `pvc` and `backup`, with the real agent and restic: claims/harness.ts. */
import type { PersistentVolume } from "../../src/clients/kube/volumes";
import type { Terminal } from "../../src/commands/terminal/terminal";
import { testWholeApps } from "./claims/apps";
import { testBackups, testWholeSite } from "./claims/backups";
import { testChoiceOfSnapshot } from "./claims/choice";
import { testFiles } from "./claims/files";
import { cluster as mockCluster } from "./claims/harness";
import type { TestContext } from "./claims/harness";
import { testMoves } from "./claims/moves";
import { testPlacement } from "./claims/placement";
import { testRecoveries } from "./claims/recoveries";
import { testRestores } from "./claims/restores";

// There is no stack, and no machine to log in to.
jest.mock("../../src/commands/pulumi/selection", () => ({ resolveStack: () => ({}) }));
jest.mock("../../src/commands/stack/cluster", () => ({
  withStackCluster: (_terminal: Terminal, _flags: unknown, work: (cluster: object) => unknown) =>
    work({ context: mockCluster.context.getStore(), caFingerprint: "AB" }),
}));
jest.mock("../../src/backups/observation/agent", () => ({
  ...jest.requireActual<object>("../../src/backups/observation/agent"),
  openBackupAgents: ({ agents }: TestContext) => agents,
}));
jest.mock("../../src/backups/commands/cluster/backup", () => ({
  backUpClusterAndReport: (terminal: Terminal) => mockCluster.backUpItself(terminal),
}));
jest.mock("../../src/observation/apps", () => ({
  isVolumeDataGone: (_: unknown, { metadata }: PersistentVolume) =>
    mockCluster.goneVolumes.has(metadata.name),
}));
// The ending needs both. tests/unit/commands/ending has its cases, and the drill runs it.
jest.mock("../../src/commands/ending/baseline", () => ({ takeBaseline: () => undefined }));
jest.mock("../../src/commands/ending/ending", () => ({ endCommand: () => 0 }));
// The results must not depend on how full the disk of this machine is.
jest.mock("../../src/backups/agent/room", () => ({
  ...jest.requireActual<object>("../../src/backups/agent/room"),
  spareBytes: () => mockCluster.spareBytes,
  bytesForCopy: () => mockCluster.spareBytes,
  whileRoomLasts: (_: string, work: (isFull: AbortSignal) => unknown) =>
    work(new AbortController().signal),
}));

// The tests share the processors with each other, and with the scenarios of the lab.
jest.setTimeout(900_000);

// The first run builds restic.
beforeAll(() => mockCluster.start(), 1_800_000);
afterAll(() => mockCluster.stop());

describe("the whole site", testWholeSite);
describe("side by side", () => {
  testRestores();
  testWholeApps();
  testChoiceOfSnapshot();
  testPlacement();
  testBackups();
  testFiles();
  testMoves();
});
describe("a recovery", testRecoveries);
