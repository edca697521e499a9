/** `SiteBackup` says "saved" only if it has seen its snapshot in the bucket. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Restic } from "../../../../../src/backups/clients/restic";
import { inputs } from "../../../../../src/backups/contract/resources/siteBackup";
import type { State } from "../../../../../src/backups/contract/resources/siteBackup";
import { siteBackupResource } from "../../../../../src/backups/provider/resources/site";
import { contextOf } from "../../../provider/context";

let programs = "";
beforeEach(() => {
  // The resource only has to find this file.
  programs = mkdtempSync(join(tmpdir(), "restic-"));
  writeFileSync(join(programs, "restic"), "", { mode: 0o755 });
  jest.replaceProperty(process, "env", { ...process.env, PATH: programs });
});
afterEach(() => {
  jest.restoreAllMocks();
  rmSync(programs, { recursive: true });
});

const wanted = inputs.parse({
  repository: "/bucket/site.prod.site",
  password: "of the members",
  directories: ["/site"],
  settingsFile: "/site/Pulumi.prod.yaml",
  files: "digest",
});
const SAVED: State = { status: "saved", stateKey: "key", tag: "tag", newest: "abc" };
const SNAPSHOTS = [{ id: "abc", time: "2027-01-02T00:00:00Z", hostname: "laptop", paths: ["/"] }];

async function refresh(recorded: State, code: number) {
  const result = { code, stdout: JSON.stringify(SNAPSHOTS), stderr: "connection refused" };
  jest.spyOn(Restic.prototype, "run").mockResolvedValue(result);
  const warning = jest.fn();
  const context = contextOf("urn:pulumi:prod::site::microvm:index:SiteBackup::a", { warning });
  return { state: await siteBackupResource.observe(context, wanted, recorded), warning };
}

test("a bucket that cannot be read gives a warning and no verdict, and plans nothing", async () => {
  const { state, warning } = await refresh(SAVED, 1);
  const unread = { ...SAVED, status: "unread" };
  expect(state).toEqual(unread);
  expect(warning).toHaveBeenCalledWith(
    expect.anything(),
    expect.stringMatching(/not checked.*connection refused/),
  );
  expect(siteBackupResource.drift(wanted, unread)).toEqual([]);
});

test("the next refresh looks again", async () => {
  expect((await refresh({ ...SAVED, status: "unread" }, 0)).state).toEqual(SAVED);
});
