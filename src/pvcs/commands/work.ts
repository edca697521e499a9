/** Opens the cluster for backups and restores of PVCs. */
import { ProviderError } from "../../base/errors";
import { readBackupSettings } from "../../backups/clients/installation";
import type { InstalledBackups } from "../../backups/clients/installation";
import type { Call } from "../../clients/host/operation";
import { KubeRestClient } from "../../clients/kube/objectClient";
import type { KubeRequestSender } from "../../clients/kube/objectClient";
import type { PersistentVolume } from "../../clients/kube/volumes";
import { ownCommand } from "../../contract/commands";
import { isVolumeDataGone } from "../../observation/apps";
import { openBackupAgents } from "../../backups/observation/agent";
import type { BackupAgents } from "../../backups/observation/agent";
import type { Context } from "../../provider/lifecycle/resource";
import { withClusterApi } from "./releasedVolumes";

/** A large PVC takes days over a slow line. */
export const PVC_WORK_SECONDS = 20 * 24 * 3600;
const POD_START_MS = 300_000;

/** The API of the cluster, its workers, and the limits and the progress of a command. */
export interface PvcWork {
  api: KubeRequestSender;
  objects: KubeRestClient;
  agents: BackupAgents;
  call: Pick<Call, "deadline" | "signal" | "status">;
  /** How long a pod may wait for its node and its volume. */
  podStartMs: number;
}

/** With the hosts, which know whether a volume still has its data. */
export interface PvcWorkWithHosts extends PvcWork {
  call: Context;
  isDataGone: (volume: PersistentVolume) => Promise<boolean>;
}

export function withPvcWork<T>(
  call: Context,
  use: (work: PvcWorkWithHosts) => Promise<T>,
): Promise<T> {
  const isDataGone = (volume: PersistentVolume) => isVolumeDataGone(call, volume);
  const agents = openBackupAgents(call);
  return withClusterApi(call, "claims", (api) => {
    const objects = new KubeRestClient(api, call);
    return use({ api, objects, agents, call, podStartMs: POD_START_MS, isDataGone });
  });
}

export async function requireBucket({ objects }: PvcWork): Promise<InstalledBackups> {
  const settings = await readBackupSettings(objects);
  if (settings === undefined) throw noBucketError();
  return settings;
}

export function noBucketError(): ProviderError {
  const remedy = `To set the backups up: ${ownCommand("backup setup")}`;
  return new ProviderError("input", "the site has no bucket for backups", remedy);
}
