/** Opens the cluster for backups and restores of claims. */
import { KubeRestClient } from "../../../clients/kube/objectClient";
import type { PersistentVolume } from "../../../clients/kube/volumes";
import type { Context } from "../../../provider/lifecycle/resource";
import { isVolumeDataGone } from "../../../observation/apps";
import { withClusterApi } from "../../stack/releasedVolumes";
import type { ClaimWork } from "./pods";

const POD_START_MS = 300_000;

/** With the hosts, which know whether a volume still has its data. */
export interface ClaimWorkWithHosts extends ClaimWork {
  call: Context;
  isDataGone: (volume: PersistentVolume) => Promise<boolean>;
}

export function withClaimWork<T>(
  call: Context,
  use: (work: ClaimWorkWithHosts) => Promise<T>,
): Promise<T> {
  const isDataGone = (volume: PersistentVolume) => isVolumeDataGone(call, volume);
  return withClusterApi(call, "claims", (api) => {
    const objects = new KubeRestClient(api, call);
    return use({ api, objects, call, podStartMs: POD_START_MS, isDataGone });
  });
}
