/** What `backup setup` does with the bucket, before it writes the stack and the site. */
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { REPOSITORY_IDS_API, readRepositoryIds } from "../../clients/installation";
import { Restic } from "../../clients/restic";
import type { BucketAccess } from "../../clients/restic";
import { KubeRestClient } from "../../../clients/kube/objectClient";
import { BACKUP_SECRETS, CLUSTER_REPOSITORY_END } from "../../contract/backups";
import { setStackSecret } from "../../../commands/pulumi/config";
import { withStackCluster } from "../../../commands/stack/cluster";
import { withClusterApi } from "../../../pvcs/commands/releasedVolumes";
import { failUsage } from "../../../commands/terminal/errors";
import { runInterruptibly } from "../../../commands/terminal/interrupt";
import { checkRestic } from "../../../commands/terminal/programs";
import type { StackFlags } from "../../../commands/terminal/target";
import type { Terminal } from "../../../commands/terminal/terminal";
import { acceptLostRepositories, createRepository, requireUsable } from "./repositories";
import type { BackupSetUpPlan } from "./settings";

/** Undefined if no `up` has made the cluster yet. */
function withObjects<T>(
  terminal: Terminal,
  flags: StackFlags,
  work: (objects: KubeRestClient) => Promise<T>,
): Promise<T | undefined> {
  return withStackCluster(terminal, flags, async ({ context, caFingerprint }) =>
    caFingerprint === undefined
      ? undefined
      : withClusterApi(context, "the backups", (api) => work(new KubeRestClient(api, context))),
  );
}

async function withRestic(
  access: BucketAccess,
  work: (restic: Restic) => Promise<void>,
): Promise<void> {
  const [unfit] = await checkRestic("it tries the address and its keys");
  if (unfit !== undefined) failUsage(unfit.what, unfit.remedy);
  await runInterruptibly((signal) =>
    withPrivateDirectory((scratch) => work(new Restic(access, { scratch, signal }))),
  );
}

/** Refuses wrong keys and a wrong password. A bucket that does not answer gets only a warning. */
export function tryBucket(terminal: Terminal, access: BucketAccess): Promise<void> {
  return withRestic(access, async (restic) => {
    const found = await terminal.during("opening the bucket", () => restic.probe());
    if (found.state !== "unreachable") requireUsable(restic.repository, found);
    else terminal.note(`warning: the address and the keys are not checked: ${found.cause}`);
  });
}

/** Opens the repositories that the members use, and creates those that are missing. */
export function provideRepositories(
  terminal: Terminal,
  flags: StackFlags & { yes: boolean },
  plan: BackupSetUpPlan,
): Promise<void> {
  return withRestic(plan, async (first) => {
    const all = [first, first.beside(CLUSTER_REPOSITORY_END)];
    const states = await terminal.during("opening the bucket", () =>
      Promise.all(all.map(async (restic) => ({ restic, state: await restic.probe() }))),
    );
    const found = states.map(({ restic, state }) => ({
      restic,
      id: requireUsable(restic.repository, state),
    }));

    const isNew = plan.keys.bucket !== undefined;
    const recorded = (isNew ? {} : await withObjects(terminal, flags, readRepositoryIds)) ?? {};
    const replaced = found.filter(({ restic, id }) => (recorded[restic.repository] ?? id) !== id);
    const ofK8up = found.filter(({ restic, id }) => plan.isMove && restic === first && !id);
    const lost = [...replaced, ...ofK8up].map(({ restic }) => restic.repository);
    await acceptLostRepositories(terminal, lost, flags.yes);

    // Nothing else would open a repository that has a password of our own making. After a loss,
    // the password's new encrypted text makes `up` save the Git repository again.
    if (plan.hasNewPassword || lost.length > 0) {
      await setStackSecret(flags, BACKUP_SECRETS.password, plan.secrets.password);
    }
    const ids = { ...recorded };
    for (const { restic, id } of found) {
      ids[restic.repository] =
        id ?? (await terminal.during("creating a repository", () => createRepository(restic)));
    }
    if (replaced.length === 0) return;
    const data = { ids: JSON.stringify(ids) };
    await withObjects(terminal, flags, (objects) => objects.patch(REPOSITORY_IDS_API, { data }));
  });
}
