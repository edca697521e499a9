/** What `status` learns from the state about the keys of the backups, and about their alarm. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import os from "node:os";
import { join } from "node:path";
import { labKey } from "../../../../dev/lab/machines/keys";
import { tryLoadSiteModel } from "../../../../src/commands/stack/site";
import { readClusterBackupDuty } from "../../../../src/commands/status/observe";
import { AGE_KEY } from "../../site/cluster/cases";

jest.mock("../../../../src/commands/stack/site");

const key = labKey("operator");
let home = "";

beforeEach(() => {
  home = mkdtempSync(join(os.tmpdir(), "pulumi-microvm-keys-"));
  mkdirSync(join(home, ".ssh"));
  writeFileSync(join(home, ".ssh", "id_ed25519.pub"), key.publicKey);
  writeFileSync(join(home, ".ssh", "other"), labKey("other").privateKey);
  jest.spyOn(os, "homedir").mockReturnValue(home);
  jest.replaceProperty(process, "env", {});
  siteStates([]);
});
afterEach(() => {
  jest.restoreAllMocks();
  rmSync(home, { recursive: true });
});

function siteStates(recipients: string[]): void {
  const backup = { recipients, schedule: "daily" };
  jest.mocked(tryLoadSiteModel).mockReturnValue({ cluster: { backup } });
}

function dutyOf(more: string[] = [], config: object = {}, resources: object[] = []) {
  const cluster = { members: {}, backup: { recipients: [`${key.publicKey} me`, ...more] } };
  const state = { config: { identityFiles: [], cluster, ...config }, resources };
  return readClusterBackupDuty(state, { directory: home, stack: "prod" });
}

test("a key that is only in an agent opens nothing, until the stack has its own", () => {
  expect(dutyOf()).toMatchObject({ hasKey: true, isLockedAway: true });
  expect(dutyOf([AGE_KEY])).not.toHaveProperty("isLockedAway");
});

test("the private key counts as a secret of the stack, and as a file of any name", () => {
  expect(dutyOf([], { privateKey: key.privateKey })).not.toHaveProperty("isLockedAway");
  writeFileSync(join(home, ".ssh", "homelab"), key.privateKey);
  expect(dutyOf()).not.toHaveProperty("isLockedAway");
});

test("the owner knows where a stated key is", () => {
  siteStates([key.publicKey]);
  expect(dutyOf()).not.toHaveProperty("isLockedAway");
});

test("only a bucket without a URL lacks its monitor", () => {
  const lacks = (...all: object[]) =>
    dutyOf(
      [],
      {},
      all.map((inputs) => ({ type: "microvm:index:Backups", inputs })),
    )?.lacksMonitor;
  expect([lacks(), lacks({}), lacks({ pingUrl: "x" })]).toEqual([undefined, true, undefined]);
});
