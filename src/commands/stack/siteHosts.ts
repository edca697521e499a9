/** Reaches the hosts as the site file says, because the state may have their old keys, or none. */
import { within } from "../../base/wait";
import { clusterJson } from "../../../components/providerInputs";
import type { ProviderConfig } from "../../contract/resources/config";
import type { Context } from "../../provider/lifecycle/resource";
import type { SiteModel } from "../../site/model";
import { readUrnPrefix } from "../pulumi/config";
import { resourceToken } from "../pulumi/resources";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { readBucketAccess } from "../../backups/commands/bucket";
import { hostsConfig } from "./site";
import { withOpenHosts } from "./stackHosts";

/** A large PVC takes days over a slow line. */
const WORK_SECONDS = 20 * 24 * 3600;
const STEP_SECONDS = 1800;

export interface SiteAccess {
  terminal: Terminal;
  flags: StackFlags;
  model: SiteModel;
  config: ProviderConfig;
  signal: AbortSignal;
  /** Present while the command holds the cluster's lock. All its work shares that lock. */
  lockHolder?: string;
}

export async function openSiteAccess(site: Omit<SiteAccess, "config">): Promise<SiteAccess> {
  const { flags, model } = site;
  return { ...site, config: await hostsConfig(flags, model, model.cluster && clusterJson(model)) };
}

/** Runs the work with new connections, because each step changes what the last one has read. */
export function withSiteHosts<T>(
  { terminal, flags, model, config, signal, lockHolder }: SiteAccess,
  work: (context: Context) => Promise<T>,
): Promise<T> {
  const prefix = readUrnPrefix(flags);
  return withOpenHosts({ config, prefix, resources: [] }, signal, (hosts) => {
    hosts.pool.isChanging = true;
    if (lockHolder !== undefined) hosts.pool.clusterLock.sharedHolder = lockHolder;
    const urn = `${prefix}${resourceToken("K0sCluster")}::cluster`;
    const context = hosts.context(urn, (text) => terminal.note(text));
    const readBucket = () => readBucketAccess({ model, flags });
    return work({ ...within(context, WORK_SECONDS), workSeconds: STEP_SECONDS, readBucket });
  });
}
