/**
 * Refuses a commit that lets an app store data in the memory of a worker. The root file system of a
 * VM is in memory, so a restart erases each directory outside of its volumes and shares.
 */
import { posix } from "node:path";
import { DOCS } from "../../contract/manual";
import { isWorker } from "../../contract/names";
import type { VmModel } from "../../site/model";
import { isTrueAt, listAt, mapAt, textAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { objectLabel } from "../tree/objects";
import type { ChangeCandidate } from "./applications";
import type { FluxDraft } from "./draft";
import type { GitDelivery } from "./versions";

/** The site does not show the mounts of NixOS modules, so the user can vouch for a path. */
const CHECKED = "pulumi-microvm/host-path";
/** Pods mount these to reach the system of their node, and not to store data. */
const SYSTEM =
  /^\/($|(proc|sys|run|tmp|nix|boot|usr|s?bin|lib(64)?|opt\/cni|var\/(run|log|tmp))(\/|$))/;
const POD_SPECS = [
  ["spec"],
  ["spec", "template", "spec"],
  ["spec", "jobTemplate", "spec", "template", "spec"],
];

const WHAT = "has a path outside of all volumes and shares of the workers, so a restart erases it";
const REMEDY =
  "Use a path in a volume, such as /var/lib/NAME, or add a volume there. If a NixOS module " +
  `mounts the path, or its data may go, add the annotation ${CHECKED}: checked to the ` +
  `object: ${DOCS}/gitops.md#refused-changes`;

/** The directories that outlive a restart of a worker. /etc is always a share. */
export const lastingDirectories = (vms: readonly VmModel[]): string[] => [
  "/etc",
  ...vms
    .filter(({ role }) => isWorker(role))
    .flatMap(({ volumes, shares }) => [...volumes, ...shares])
    .flatMap(({ mountPoint }) => mountPoint ?? []),
];

/** The error if the commit adds a path in memory. A path that is deployed only gets a warning. */
export async function hostPathRefusal(
  draft: FluxDraft,
  candidates: readonly ChangeCandidate[],
  { lasting, isFirstPush }: GitDelivery,
): Promise<string | undefined> {
  if (lasting === undefined) return undefined;
  // A lost cluster must get its tree back.
  const isRebuilt = draft.running.size === 0 && !isFirstPush;
  const refused: string[] = [];
  for (const { ref, content } of candidates) {
    if (textAt(content.object, "metadata", "annotations", CHECKED) === "checked") continue;
    const inMemory = dataPaths(content.object).filter(
      (path) => !["/dev", ...lasting].some((directory) => isBelow(path, directory)),
    );
    if (inMemory.length === 0) continue;
    const deployed = dataPaths({ ...(await draft.live.get(ref)), kind: ref.kind });
    const fault = `${objectLabel(ref)} ${WHAT}.`;
    const isNew = !isRebuilt && inMemory.some((path) => !deployed.includes(path));
    if (isNew) refused.push(fault);
    else draft.warnings.push(`${fault} ${REMEDY}`);
  }
  return refused.length === 0 ? undefined : [...refused, REMEDY].join("\n");
}

const isBelow = (path: string, directory: string): boolean =>
  `${path}/`.startsWith(posix.join(directory, "/"));

/** The directories of a node in which an object stores data. A DaemonSet serves the node itself. */
function dataPaths(object: JsonMap): string[] {
  const kind = textAt(object, "kind");
  if (kind === "DaemonSet") return [];
  if (kind === "PersistentVolume") {
    return absolute(["hostPath", "local"].map((key) => textAt(object, "spec", key, "path")));
  }
  const written = POD_SPECS.flatMap((path) => writableHostPaths(mapAt(object, ...path)));
  return absolute(written).filter((path) => !SYSTEM.test(path));
}

const absolute = (paths: readonly string[]): string[] =>
  paths.filter((path) => path.startsWith("/")).map((path) => posix.resolve(path));

function writableHostPaths(pod: JsonMap): string[] {
  const written = [...listAt(pod, "containers"), ...listAt(pod, "initContainers")]
    .flatMap((container) => listAt(container, "volumeMounts"))
    .filter((mount) => !isTrueAt(mount, "readOnly"))
    .map((mount) => textAt(mount, "name"));
  return listAt(pod, "volumes")
    .filter((volume) => written.includes(textAt(volume, "name")))
    .map((volume) => textAt(volume, "hostPath", "path"));
}
