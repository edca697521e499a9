/**
 * Volumes that leave the site while their VM runs with them: whatever their onDelete, their images
 * are kept, and only `pulumi-microvm purge` removes them (docs/design.md#volumes).
 */
import { stackPrefix } from "../../../base/urn";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { parseRecord } from "../../../base/record";
import type { Context } from "../../lifecycle/resource";
import { decide } from "./decision";
import type { Inputs, State } from "./state";

/** `key`: `VM.VOLUME` */
export function howToPurge(vm: string, key: string): string {
  return `To delete it after ${vm} has restarted, run: pulumi-microvm purge ${key}`;
}

/**
 * Warns in a preview, where the engine does not call the provider for deletions. Whether the VM
 * uses an image is known only in the update.
 */
export function warnOfKeptVolumes(
  context: Context,
  { records }: Pick<HostFacts, "records">,
  wanted: Inputs,
  state: State | undefined,
): void {
  const { host, name, hardwareParts } = wanted;
  const { volumes } = hardwareParts;
  if (state?.running !== true || volumes === undefined) return;
  if (decide(wanted, state).effect !== "nextStart") return;
  for (const [path, text] of records) {
    const record = parseRecord(text);
    if (!path.startsWith(`volumes/${name}.`) || record === undefined) continue;
    const { urn, image = "", onDelete = "retain" } = record;
    if (onDelete === "retain" || volumes.includes(`(${image})`)) continue;
    if (stackPrefix(urn) !== stackPrefix(context.urn)) continue;
    const key = path.slice("volumes/".length);
    context.log.warning(
      context.urn,
      `${host}: ${key} leaves the site, but ${name} keeps its disks until it restarts. If it ` +
        `runs with the image ${image}, the image is kept, despite onDelete: ${onDelete}\n` +
        `  ${howToPurge(name, key)}`,
    );
  }
}
