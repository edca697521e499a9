/**
 * Keeps a temporary cluster away from the data of permanent stacks on a NAS. It applies their apps,
 * so a volume outside of the cluster must have a place that no other cluster has.
 */
import { cidrHas, isIp } from "../../contract/ip";
import { DOCS } from "../../contract/manual";
import type { ClusterModel } from "../../site/model";
import type { FluxTreeContext } from "../../gitops/releases/context";
import { dig, isJsonMap, textAt } from "../../gitops/tree/json";
import type { Json, JsonMap } from "../../gitops/tree/json";
import type { SiteTopology } from "../../gitops/fit/facts";
import { readFitSubjects } from "../../gitops/fit/subjects";

interface NetworkVolume {
  server: string;
  /** The parts of its place on the server. */
  place: string[];
}

// The values are not quoted, because they can come from a secret.
const WHAT = "a temporary cluster would mount this storage, which other clusters may use too";
const REMEDY =
  "move it to a folder that only its own stack applies, or put ${CLUSTER_NAME} into its path: " +
  `${DOCS}/ci-and-state.md#storage-on-a-nas`;

/** One message for each such volume in the objects and the Helm values of a temporary cluster. */
export async function sharedStorageFaults(
  { objects, locate }: FluxTreeContext,
  site: SiteTopology | undefined,
): Promise<string[]> {
  if (site?.copies === undefined || site.cluster === undefined) return [];
  const { cluster } = site;
  return (await readFitSubjects(objects, locate)).flatMap(({ content, format }) =>
    findShared(content, [], cluster).map((path) => format({ path, what: WHAT, remedy: REMEDY })),
  );
}

/** The paths of the shared volumes, at any depth. */
function findShared(value: Json, path: string[], cluster: ClusterModel): string[][] {
  if (typeof value !== "object" || value === null || dig(value, "enabled") === false) return [];
  const volume = isJsonMap(value) ? parseNetworkVolume(value, path.at(-1)) : undefined;
  if (volume !== undefined) {
    const isOwn = volume.place.some((part) => part.includes(cluster.name));
    return isOwn || isInCluster(volume.server, cluster) ? [] : [path];
  }
  return Object.entries(value).flatMap(([key, one]) => findShared(one, [...path, key], cluster));
}

/** Reads NFS, SMB and iSCSI, as Kubernetes, their CSI drivers and common charts write them. */
function parseNetworkVolume(map: JsonMap, key: string | undefined): NetworkVolume | undefined {
  const text = (name: string): string => textAt(map, name);
  const subDirectory = text("subDir") || text("subdir");
  const isNfs = key === "nfs" || text("type") === "nfs" || text("share") !== "";
  if (isNfs && text("server") !== "") {
    return { server: text("server"), place: [text("path"), text("share"), subDirectory] };
  }
  const [, server, share = ""] = /^\/\/([^/]+)\/(.*)/.exec(text("source")) ?? [];
  if (server !== undefined) return { server, place: [share, subDirectory] };
  const portal = text("targetPortal");
  return portal === "" ? undefined : { server: portal.replace(/:\d+$/, ""), place: [text("iqn")] };
}

const isInCluster = (server: string, { serviceNetwork }: ClusterModel): boolean =>
  isIp(server) ? cidrHas(serviceNetwork, server) : /\.svc(\.cluster\.local\.?)?$/.test(server);
