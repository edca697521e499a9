/** The backups at the end of a recovery. pods/drill makes real ones. */
import { backUpClusterAndReport } from "../../../../../src/backups/commands/cluster/backup";
import { backUpPvcsAndReport } from "../../../../../src/backups/commands/pvcs/backup";
import { makeFinalBackups } from "../../../../../src/recovery/commands/recover/finalBackups";
import { clusterWith } from "../../../clients/apps/objects";

jest.mock("../../../../../src/backups/commands/cluster/backup");
jest.mock("../../../../../src/backups/commands/pvcs/backup");

test("each backup that fails is named, and holds up no other", async () => {
  const { api } = clusterWith({});
  const config = { name: "prod", members: {}, backup: {} };
  const pool = { config: { cluster: config }, cluster: () => Object.assign(api, { config }) };
  const context = { pool, signal: new AbortController().signal, deadline: Infinity };
  const note = jest.fn();
  jest.mocked(backUpClusterAndReport).mockRejectedValue(new Error("no space left"));
  jest.mocked(backUpPvcsAndReport).mockImplementation((_terminal, _work, select) => {
    expect(select({ metadata: { namespace: "shop", name: "db" } })).toBe(false);
    // A backup takes the whole namespace.
    const isSelected = select({ metadata: { namespace: "shop", name: "files" } });
    return Promise.resolve(isSelected ? ["shop/db", "shop/files"] : []);
  });

  // shop/db still lacks its data, so it gets no backup.
  const missing = await makeFinalBackups(context, { note }, ["shop/db"]);
  expect(missing.map(({ what }) => what)).toEqual([
    "The backup of the recovered cluster has failed.",
    "The backup of shop/files has failed.",
  ]);
  expect(note).toHaveBeenCalledWith("error: no space left");
});
