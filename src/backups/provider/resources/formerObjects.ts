/**
 * 0.18.0 has kept the agent and the keys in the cluster. An upgraded cluster has those objects, and
 * so has one that was restored from a backup of that time.
 */
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import type { ObjectToApply } from "../../../clients/kube/apply";
import { assembleScript } from "../../../clients/ssh/script";
import { BACKUP_NAMESPACE, BACKUP_SETTINGS_NAME, BACKUP_USER } from "../../contract/backups";
import type { Context } from "../../../provider/lifecycle/resource";
import { backupConfigMap } from "./objects";

const RIGHT_OF_NODES = {
  apiVersion: "rbac.authorization.k8s.io/v1",
  metadata: { name: `${BACKUP_USER}:nodes`, namespace: BACKUP_NAMESPACE },
};

export const FORMER_BACKUP_OBJECTS: ObjectToApply[] = [
  { ...backupConfigMap(BACKUP_SETTINGS_NAME), kind: "Secret" },
  backupConfigMap("backup-agent"),
  { ...RIGHT_OF_NODES, kind: "RoleBinding" },
  { ...RIGHT_OF_NODES, kind: "Role" },
];

/** Whether a member of 0.18.0 needs entries or rights that this object no longer has. */
export const hadMoreBefore = ({ kind, metadata }: ObjectToApply): boolean =>
  metadata.namespace === BACKUP_NAMESPACE &&
  (kind === "Role" || metadata.name === BACKUP_SETTINGS_NAME);

const scriptInBase64 = (name: string): string =>
  Buffer.from(assembleScript(name)).toString("base64");

/** Lets the running members do without the former objects. A stopped one starts a new system. */
export async function renewOldUnits(context: Context): Promise<void> {
  const { pool } = context;
  const parameters = {
    operation: "backups",
    worker: scriptInBase64("backup-timer"),
    controller: scriptInBase64("k0s-backup-timer"),
  };
  for (const [name, { host, address }] of Object.entries(pool.config.cluster?.members ?? {})) {
    if (pool.closed(host) !== undefined) continue;
    const { vms } = await pool.get(host).read(context);
    if (isVmDown(vms.get(name))) continue;
    await pool.guest(host, { name, address }).transfer(context, "backup-old-units", parameters, {});
  }
}
