/**
 * `Backups`: stores the settings, the keys and the agent of the backups in the cluster, where the
 * workers and the controllers read them. It also creates the repositories of a new address.
 */
import { readFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { sha256 } from "../../../base/hash";
import { binModulePath } from "../../../base/programs";
import { UNKNOWN_VALUE } from "../../../base/wire";
import { readRepositoryIds } from "../../../clients/backups/installation";
import { Applier, objectApiPath } from "../../../clients/kube/apply";
import type { ObjectToApply } from "../../../clients/kube/apply";
import { withKubeErrors } from "../../../clients/kube/failure";
import { KubeRestClient } from "../../../clients/kube/objectClient";
import {
  BACKUP_AGENT_NAME,
  CLUSTER_REPOSITORY_END,
  REPOSITORY_IDS_NAME,
  SITE_REPOSITORY_END,
  UPLOAD_RESULT_NAME,
} from "../../../contract/backups";
import { OWN_FIELD_MANAGER } from "../../../contract/names";
import { declaration } from "../../../contract/resources/backups";
import type { Inputs, State } from "../../../contract/resources/backups";
import type { Context, ResourceDefinition } from "../../lifecycle/resource";
import { ensureRepository, refuseWrongCredentials, toBucketAccess, tryInBucket } from "./bucket";
import { backupConfigMap, backupObjects } from "./objects";

const NAME = "cluster.backup.bucket";

const readAgent = (): string => readFileSync(binModulePath("provider/agent/main"), "utf8");

const repositoryEnds = ({ isTemporary }: Inputs): string[] =>
  isTemporary ? [""] : ["", CLUSTER_REPOSITORY_END, SITE_REPOSITORY_END];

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

const agentData = z.object({ "agent.js": z.string() }).catch({ "agent.js": "" });

/** Sends one request for each of our objects, all at the same time. */
function look(context: Context, wanted: Inputs): Promise<State> {
  return withKubeErrors(NAME, wanted.cluster, async () => {
    const objects = context.pool.cluster().objects(context);
    // The agent has its own output.
    const stated = backupObjects(wanted, "").filter(
      (one) => one.metadata.name !== BACKUP_AGENT_NAME,
    );
    const [agent, ids, live] = await Promise.all([
      objects.get(pathOf(backupConfigMap(BACKUP_AGENT_NAME))),
      readRepositoryIds(objects),
      Promise.all(stated.map((one) => objects.get(pathOf(one)))),
    ]);
    const repositories = repositoryEnds(wanted).map((end) => wanted.repository + end);
    return {
      changed: stated
        .filter((one, index) => !hasFields(live[index], one))
        .map(({ kind, metadata }) => `${kind} ${metadata.name}`),
      agent: sha256(agentData.parse(agent?.["data"])["agent.js"]),
      pending: repositories.filter((address) => ids[address] === undefined),
    };
  });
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
  drift: (_wanted, { changed, agent, pending }) => [
    ...(changed.length > 0 ? ["changed"] : []),
    ...(agent === sha256(readAgent()) ? [] : ["agent"]),
    ...(pending.length > 0 ? ["pending"] : []),
  ],
  predict: () => ({ changed: [], agent: sha256(readAgent()), pending: UNKNOWN_VALUE }),

  observe: (context, wanted, recorded) =>
    recorded === undefined ? Promise.resolve(undefined) : look(context, wanted),

  async refuse(context, wanted, _observed, _recorded, before) {
    if (before && isDeepStrictEqual(toBucketAccess(before), toBucketAccess(wanted))) return;
    await refuseWrongCredentials(context, wanted);
  },

  async converge(context, wanted) {
    const applier = new Applier(context.pool.cluster(), context, OWN_FIELD_MANAGER);
    await withKubeErrors(NAME, wanted.cluster, async () => {
      // The repositories come first, because a worker begins as soon as it finds the settings.
      const ids = await withNewIds(
        context,
        wanted,
        await readRepositoryIds(context.pool.cluster().objects(context)),
      );
      for (const object of backupObjects(wanted, readAgent())) await applier.apply(object);
      await applier.apply(backupConfigMap(REPOSITORY_IDS_NAME, { ids: JSON.stringify(ids) }));
    });
    return look(context, wanted);
  },

  /** The namespace stays, because its deletion would take whatever else somebody has put there. */
  async remove(context, wanted) {
    const own = backupObjects(wanted, "").filter(({ kind }) => kind !== "Namespace");
    const records = [REPOSITORY_IDS_NAME, UPLOAD_RESULT_NAME].map((name) => backupConfigMap(name));
    const objects = new KubeRestClient(context.pool.cluster(), context);
    await withKubeErrors(NAME, wanted.cluster, async () => {
      for (const path of [...own.reverse(), ...records].map(pathOf))
        await objects.deleteByName(path);
    });
  },
};
