/**
 * `Backups`: gives the members the agent, the settings and the keys of the backups, and gives the
 * agent its rights in the cluster. It also creates the repositories of a new address.
 */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { UNKNOWN_VALUE } from "../../../base/wire";
import { readRepositoryIds } from "../../clients/installation";
import { Applier, objectApiPath } from "../../../clients/kube/apply";
import type { ObjectToApply } from "../../../clients/kube/apply";
import { withKubeErrors } from "../../../clients/kube/failure";
import { KubeRestClient } from "../../../clients/kube/objectClient";
import {
  BACKUP_SETTINGS_NAME,
  CLUSTER_REPOSITORY_END,
  REPOSITORY_IDS_NAME,
  UPLOAD_RESULT_NAME,
} from "../../contract/backups";
import { isRecoverable } from "../../../contract/lifetime";
import { OWN_FIELD_MANAGER } from "../../../contract/names";
import { list } from "../../../contract/plural";
import { declaration } from "../../contract/resources/backups";
import type { Inputs, State } from "../../contract/resources/backups";
import type { Context, ResourceDefinition } from "../../../provider/lifecycle/resource";
import { ensureRepository, refuseWrongCredentials, toBucketAccess, tryInBucket } from "./bucket";
import { buildAgentFiles } from "./files";
import { FORMER_BACKUP_OBJECTS, hadMoreBefore, renewOldUnits } from "./formerObjects";
import { deliverAgentFiles, findOutdatedVms, listMembersInMaintenance } from "./members";
import { backupConfigMap, backupObjects } from "./objects";

const NAME = "cluster.backup.bucket";
const FORMER_OBJECTS_STAY =
  "So the agent and the keys of the backups stay in the cluster until the first up after that.";
const KEYS_STAY = "So the bucket's keys stay there: delete /etc/pulumi-microvm/agent in each VM.";

const repositoryEnds = (inputs: Inputs): string[] =>
  isRecoverable(inputs) ? ["", CLUSTER_REPOSITORY_END] : [""];

/** The plurals of our kinds are regular, so their paths need no request. */
function pathOf({ apiVersion, kind, metadata }: ObjectToApply): string {
  const name = `${kind.toLowerCase().replace(/y$/, "ie")}s`;
  const namespaced = metadata.namespace !== undefined;
  return objectApiPath(apiVersion, { kind, name, namespaced }, metadata);
}

const fields = z.record(z.string(), z.unknown()).catch({});

/** The API adds defaults, so only the fields that we state are compared. */
function hasFields(live: unknown, stated: unknown): boolean {
  if (typeof stated !== "object" || stated === null) return live === stated;
  if (Array.isArray(stated)) {
    const isAsLong = Array.isArray(live) && live.length === stated.length;
    return isAsLong && stated.every((item, index) => hasFields(live[index], item));
  }
  const found = fields.parse(live);
  return Object.entries(stated).every(([key, value]) => hasFields(found[key], value));
}

interface InCluster {
  ids: Record<string, string>;
  /** When it has got its backups. Empty if it has none yet. */
  created: string;
  /** The objects that are missing or differ, in the order of their creation. */
  toApply: ObjectToApply[];
  toDelete: ObjectToApply[];
  /** It keeps the objects of 0.18.0, because a member that cannot be reached may need them. */
  keepsFormer: boolean;
}

/** Sends one request for each of our objects, all at the same time. */
async function readCluster(context: Context, wanted: Inputs): Promise<InCluster> {
  const objects = context.pool.cluster().objects(context);
  const stated = backupObjects(wanted);
  const [ids, live, former] = await Promise.all([
    readRepositoryIds(objects),
    Promise.all(stated.map((one) => objects.get(pathOf(one)))),
    Promise.all(FORMER_BACKUP_OBJECTS.map((one) => objects.get(pathOf(one)))),
  ]);
  const settings = live.find((one) => one?.metadata.name === BACKUP_SETTINGS_NAME);
  const created = z.string().parse(settings?.metadata["creationTimestamp"] ?? "");
  const toApply = stated.filter((one, index) => !hasFields(live[index], one));
  const toDelete = FORMER_BACKUP_OBJECTS.filter((_, index) => former[index] !== undefined);
  const worksAsBefore = created !== "" && toDelete.length === FORMER_BACKUP_OBJECTS.length;
  if (worksAsBefore && listMembersInMaintenance(context).length > 0) {
    const harmless = toApply.filter((one) => !hadMoreBefore(one));
    return { ids, created, toApply: harmless, toDelete: [], keepsFormer: true };
  }
  return { ids, created, toApply, toDelete, keepsFormer: false };
}

async function look(context: Context, wanted: Inputs, recorded?: State): Promise<State> {
  const { ids, created, toApply, toDelete } = await withKubeErrors(NAME, wanted.cluster, () =>
    readCluster(context, wanted),
  );
  const files = buildAgentFiles(wanted, created);
  const repositories = repositoryEnds(wanted).map((end) => wanted.repository + end);
  return {
    changed: [...toApply, ...toDelete].map(({ kind, metadata }) => `${kind} ${metadata.name}`),
    outdatedVms: await findOutdatedVms(context, files, recorded?.outdatedVms ?? []),
    pending: repositories.filter((address) => ids[address] === undefined),
  };
}

async function deleteObjects(context: Context, all: readonly ObjectToApply[]): Promise<void> {
  const objects = new KubeRestClient(context.pool.cluster(), context);
  for (const one of all) await objects.deleteByName(pathOf(one));
}

/** `what` says what these members keep. */
function warnOfMaintenance(context: Context, what: string): void {
  const members = listMembersInMaintenance(context);
  if (members.length === 0) return;
  context.log.warning(context.urn, `The host of ${list(members)} is in maintenance. ${what}`);
}

/**
 * Returns the IDs with those of new repositories. A repository that has an ID is never created
 * again: if it was wiped, the backups must fail until the owner has accepted that loss.
 */
async function withNewIds(context: Context, wanted: Inputs, known: Record<string, string>) {
  const ids = { ...known };
  const ends = repositoryEnds(wanted).filter((end) => ids[wanted.repository + end] === undefined);
  if (ends.length === 0) return ids;
  const consequence = "The repositories of the backups are not prepared. The next up tries again";
  await tryInBucket(context, wanted, consequence, async (restic) => {
    for (const end of ends)
      ids[wanted.repository + end] = await ensureRepository(restic.beside(end));
  });
  return ids;
}

export const backupsResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 600,
  immutable: {},
  mirrored: [],
  isInCluster: true,
  keepsInputs: true,
  id: ({ cluster }) => `${cluster}/backups`,
  drift: (_wanted, { changed, outdatedVms, pending }) => [
    ...(changed.length > 0 ? ["changed"] : []),
    ...(outdatedVms.length > 0 ? ["outdatedVms"] : []),
    ...(pending.length > 0 ? ["pending"] : []),
  ],
  predict: () => ({ changed: [], outdatedVms: [], pending: UNKNOWN_VALUE }),

  observe: (context, wanted, recorded) =>
    recorded === undefined ? Promise.resolve(undefined) : look(context, wanted, recorded),

  async refuse(context, wanted, _observed, _recorded, before) {
    if (before && isDeepStrictEqual(toBucketAccess(before), toBucketAccess(wanted))) return;
    await refuseWrongCredentials(context, wanted);
  },

  async converge(context, wanted) {
    const applier = new Applier(context.pool.cluster(), context, OWN_FIELD_MANAGER);
    await withKubeErrors(NAME, wanted.cluster, async () => {
      const found = await readCluster(context, wanted);
      // The repositories come first, because a worker begins as soon as it has the agent.
      const ids = await withNewIds(context, wanted, found.ids);
      const applyObjects = async (): Promise<void> => {
        for (const object of found.toApply) await applier.apply(object);
        await applier.apply(backupConfigMap(REPOSITORY_IDS_NAME, { ids: JSON.stringify(ids) }));
      };
      // A new cluster gives the files their time. In any other, the files come first: until a
      // member has them, it may need what the objects lose.
      const isNew = found.created === "";
      if (isNew) await applyObjects();
      const { created } = isNew ? await readCluster(context, wanted) : found;
      await deliverAgentFiles(context, buildAgentFiles(wanted, created));
      if (found.toDelete.length > 0) await renewOldUnits(context);
      if (!isNew) await applyObjects();
      await deleteObjects(context, found.toDelete);
      if (found.keepsFormer) warnOfMaintenance(context, FORMER_OBJECTS_STAY);
    });
    return look(context, wanted);
  },

  /** The namespace stays, because its deletion would take whatever else somebody has put there. */
  async remove(context, wanted) {
    await deliverAgentFiles(context, undefined);
    warnOfMaintenance(context, KEYS_STAY);
    const own = backupObjects(wanted).filter(({ kind }) => kind !== "Namespace");
    const records = [REPOSITORY_IDS_NAME, UPLOAD_RESULT_NAME].map((name) => backupConfigMap(name));
    await withKubeErrors(NAME, wanted.cluster, () =>
      deleteObjects(context, [...FORMER_BACKUP_OBJECTS, ...own.reverse(), ...records]),
    );
  },
};
