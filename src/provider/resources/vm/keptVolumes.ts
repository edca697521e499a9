/**
 * Volumes that leave the site while their VM runs with them: whatever their onDelete, their images
 * are kept, and only `pulumi-microvm purge` removes them.
 */
import { urnStackPrefix } from "../../../base/urn";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { parseRecord } from "../../../base/record";
import { ownCommand } from "../../../contract/commands";
import type { Context } from "../../lifecycle/resource";
import { decideVmEffect } from "./decision";
import type { VmSpec, State } from "./state";

/** `key`: `VM.VOLUME` */
export function purgeVolumeAdvice(vm: string, key: string): string {
  return `To delete it after ${vm} has restarted, run: ${ownCommand(`purge ${key}`)}`;
}

/**
 * Warns in a preview, where the engine does not call the provider for deletions. Whether the VM
 * uses an image is known only in the update.
 */
export function warnOfKeptVolumes(
  context: Context,
  { records }: Pick<HostFacts, "records">,
  wanted: VmSpec,
  state: State | undefined,
): void {
  const { host, name, hardwareParts } = wanted;
  const { volumes } = hardwareParts;
  if (state?.running !== true || volumes === undefined) return;
  if (decideVmEffect(wanted, state).effect !== "nextStart") return;
  for (const [path, text] of records) {
    const record = parseRecord(text);
    if (!path.startsWith(`volumes/${name}.`) || record === undefined) continue;
    const { urn, image = "", onDelete = "retain" } = record;
    if (onDelete === "retain" || volumes.includes(`(${image})`)) continue;
    if (urnStackPrefix(urn) !== urnStackPrefix(context.urn)) continue;
    const key = path.slice("volumes/".length);
    context.log.warning(
      context.urn,
      `${host}: ${key} leaves the site, but ${name} keeps its disks until it restarts. If it ` +
        `runs with the image ${image}, the image is kept, despite onDelete: ${onDelete}\n` +
        `  ${purgeVolumeAdvice(name, key)}`,
    );
  }
}
