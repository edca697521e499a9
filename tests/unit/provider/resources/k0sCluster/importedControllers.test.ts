/** Controllers whose unit k0s is not ours yet: they make no backup, and are not woken. */
import { clusterConfigSchema } from "../../../../../src/contract/resources/config";
import type { Context } from "../../../../../src/provider/lifecycle/resource";
import { resumeCluster } from "../../../../../src/provider/resources/k0sCluster/founding";
import { refuseBackupByImportedVm } from "../../../../../src/backups/provider/beforeUpgrade";
import { contextOf } from "../../context";
import { RUNNING, view, wanted } from "./clusterViews";

const IMPORTED = { ...RUNNING, cluster: "" };

function contextWithBackup(): Context {
  const context = contextOf("urn:pulumi:lab::pulumi-microvm::microvm:index:K0sCluster::cluster");
  const backup = { recipients: ["age1a"] };
  const cluster = clusterConfigSchema.parse({ name: "production", members: {}, drain: {}, backup });
  Object.assign(context.pool.config, { cluster });
  return context;
}

test("an upgrade waits for a controller that can make the backup before it", () => {
  const context = contextWithBackup();
  const older = { ...IMPORTED, version: "v1.35.3+k0s.0" };
  expect(() => refuseBackupByImportedVm(context, view([older, older]))).toThrow(
    /all controllers were imported, and none can make the backup[^]*remove import: true/,
  );
  const own = { ...older, cluster: "production" };
  for (const given of [[older, own], [IMPORTED], ["silent" as const]]) {
    expect(() => refuseBackupByImportedVm(context, view(given))).not.toThrow();
  }
});

test("one whose k0s is stopped is not woken before it gets the system of the site", async () => {
  const context = contextWithBackup();
  const wake = (cluster: string): Promise<void> => {
    const asleep = { ...RUNNING, cluster, unit: "failed", version: undefined, isApiReady: false };
    return resumeCluster(context, wanted(1), view([asleep]));
  };
  await wake("");
  // There is no such host.
  await expect(wake("production")).rejects.toThrow("hv1");
});
