/** Two holders of one copy, with the same store, credentials, namespace and claim. */
import * as pulumi from "@pulumi/pulumi";
import { copySettingsToApply } from "../../../components/gitops/copyBackups";
import { knownOutput } from "../../../components/sdk/registration";
import { BACKUP_PATH_SETTING } from "../../../contract/claimBackups";
import { backups, expectClaims } from "./harness";
import { BackupNamespace, snapshotIds } from "./namespace";

/** The namespace as Flux applies it in the cluster of dev-1 that has this CA. */
async function deployCopy(caFingerprint: string): Promise<BackupNamespace> {
  const ofStack = { [BACKUP_PATH_SETTING]: "site.dev-1" };
  const settings = copySettingsToApply(ofStack, pulumi.output(caFingerprint));
  const path = await knownOutput(pulumi.output(settings[BACKUP_PATH_SETTING]));
  if (path === undefined) throw new Error("the copy has no path for its backups");
  return BackupNamespace.create("lent-copy", { path });
}

export function testCopies() {
  test.concurrent("the next holder of a copy gets no backup of the previous one", async () => {
    const first = await deployCopy("9F:86:D0:81:88:4C:7D:65:9A:2F");
    await first.addClaim("data", { file: "of pr-17" });
    await first.backUp();
    const earlier = snapshotIds(await expectClaims("snapshots lent-copy/data"));
    expect(earlier).toHaveLength(1);

    // Of the first cluster, only the repository remains.
    for (const kind of ["schedules", "backups", "snapshots"]) {
      await backups.storage.delete(first.k8upPath(kind));
    }
    const second = await deployCopy("60:30:3A:E2:2B:99:88:61:BC:E3");
    await second.replaceClaim("data", { file: "of pr-18" });
    await second.backUp();
    const listed = snapshotIds(await expectClaims("snapshots lent-copy/data"));
    expect(listed).toHaveLength(1);
    expect(listed).not.toEqual(earlier);
    expect((await second.status()).findings).toBe("");
    expect(await first.sh("restic dump --path /data/data latest /data/data/file")).toBe("of pr-17");
  });
}
