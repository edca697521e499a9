/** The backups at the end of a recovery. pods/drill makes real ones. */
import { backUpClusterAndReport } from "../../../../operations/backups/cluster/backup";
import { backUpClaimsAndReport } from "../../../../operations/backups/claims/command";
import { makeFinalBackups } from "../../../../operations/recover/finalBackups";
import { clusterWith } from "../../clients/apps/objects";
import { schedule } from "../../clients/k8up/objects";

jest.mock("../../../../operations/backups/cluster/backup");
jest.mock("../../../../operations/backups/claims/command");

test("each backup that fails or must wait is named, and holds up no other", async () => {
  const schedules = ["blog", "shop", "wiki"].map((name) => schedule(name));
  const { api } = clusterWith({ "/apis/k8up.io/v1/schedules": schedules });
  const config = { name: "prod", members: {}, backup: {} };
  const pool = { config: { cluster: config }, cluster: () => Object.assign(api, { config }) };
  const context = { pool, signal: new AbortController().signal, deadline: Infinity };
  const note = jest.fn();
  jest.mocked(backUpClusterAndReport).mockRejectedValue(new Error("no space left"));
  jest.mocked(backUpClaimsAndReport).mockResolvedValueOnce(false).mockResolvedValueOnce(true);

  const missing = await makeFinalBackups(context, { note }, ["shop/db"]);
  expect(missing.map(({ what, remedy }) => `${what} ${remedy}`)).toEqual([
    expect.stringContaining("the recovered cluster has failed"),
    expect.stringMatching(/has failed.*pvc backup blog/),
    expect.stringMatching(/no new backup.*pvc backup shop/),
  ]);
  expect(backUpClaimsAndReport).toHaveBeenCalledTimes(2);
  expect(note).toHaveBeenCalledWith("error: no space left");
});
