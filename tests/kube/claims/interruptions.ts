/** A restore that is cut or fails leaves the data of the claim, and can be repeated. */
import { errorText } from "../../../base/errors";
import type { KubeRequestSender } from "../../../clients/kube/objectClient";
import { claimsApiPath } from "../../../clients/kube/volumes";
import { planClaimRestore } from "../../../operations/backups/claims/plan";
import { restoreClaims } from "../../../operations/backups/claims/restore";
import type { ClaimRestorePlan } from "../../../operations/backups/claims/plan";
import { backups } from "./harness";
import { BackupNamespace } from "./namespace";

async function afterLoss(name: string) {
  const space = await BackupNamespace.create(name);
  await space.addClaim("data", { file: "saved" });
  await space.backUp();
  await space.replaceClaim("data", { file: "written since" });
  return space;
}

async function plan(space: BackupNamespace): Promise<ClaimRestorePlan[]> {
  const request = {
    name: space.claim("data"),
    snapshot: undefined,
    isDataGone: () => Promise.resolve(false),
  };
  const found = await planClaimRestore(backups.work(), request);
  return found ? [found] : [];
}

const restore = (plans: ClaimRestorePlan[], api = backups.api) =>
  restoreClaims(backups.work(undefined, api), plans, {
    confirmLosses: () => Promise.reject(new Error("nothing is lost")),
    onFailure(error) {
      throw error;
    },
  });

export function testInterruptedRestores() {
  test.concurrent("a restore ends with the backup, if it is cut after each change", async () => {
    const space = await afterLoss("cut-restore");
    const volume = await backups.storage.volumeOf(space.claim("data"));
    const made = new Set<string>();
    const cutting: KubeRequestSender = {
      async request(call, request) {
        const answer = await backups.api.request(call, request);
        const change = JSON.stringify(request);
        if (request.method === "GET" || made.has(change)) return answer;
        made.add(change);
        throw new Error("cut");
      },
    };
    for (let plans = await plan(space); plans.length > 0; plans = await plan(space)) {
      expect(await restore(plans, cutting).catch(errorText)).toBe("cut");
    }
    expect(made.size).toBeGreaterThan(10);
    expect(await space.read("data")).toEqual({ file: "saved" });
    await backups.storage.awaitRelease(volume);
    expect(backups.storage.fileIn(volume)).toBe("written since");
    expect(await backups.objects.list(claimsApiPath(space.name))).toHaveLength(1);
  });

  test.concurrent("a lost index, or an unlisted pod, leaves the claim as it is", async () => {
    const space = await afterLoss("failed-restore");
    const confirmed = await plan(space);
    await space.sh('rm "$RESTIC_REPOSITORY"/index/*');
    await expect(restore(confirmed)).rejects.toThrow(/restic -r \S+failed-restore\S* repair index/);
    await space.sh("restic repair index");

    await space.addApp("late", "data");
    await expect(restore(confirmed)).rejects.toThrow(/the pod late .* was not listed/);
    expect(await space.read("data")).toEqual({ file: "written since" });

    await restore(await plan(space));
    expect(await space.read("data")).toEqual({ file: "saved" });
  });
}
