/**
 * What a site file keeps from a destroy. Pulumi runs a destroy from the state alone, which can be
 * older than the site. Our command and the provider both compare the two here. Pure.
 */
import { z } from "zod";
import { ownCommand } from "./commands";
import type { FaultAndRemedy } from "./faults";
import { shortList } from "./plural";

const NAMES_SHOWN = 8;

const names = z.array(z.string());

export const keptBySiteSchema = z.object({
  /** The protected VMs, volumes as VM.VOLUME, and images: site/protection.ts. */
  vms: names,
  volumes: names,
  images: names,
  /** The volumes without `onDelete: delete`. */
  undeleted: names,
  /** Hypervisor -> the VMs that its erasure spares. */
  spared: z.record(z.string(), names),
  /** The site has `onDestroy: erase`. */
  allowsErasure: z.boolean(),
});
export type KeptBySite = z.infer<typeof keptBySiteSchema>;

/** What the state asks a destroy to delete. */
export interface DestroyedData {
  /** Those whose image does not stay. `key`: VM.VOLUME. */
  volumes: readonly { vm: string; key: string; image: string; onDelete: string }[];
  /** The state has `onDestroy: erase`. */
  isErased: boolean;
}

/** Why the destroy must not run. Undefined if the site agrees with it. */
export function findDestroyAgainstSite(
  stack: string,
  kept: KeptBySite,
  { volumes, isErased }: DestroyedData,
): FaultAndRemedy | undefined {
  const protectedOnes = volumes
    .filter(
      ({ vm, key, image }) =>
        kept.vms.includes(vm) || kept.volumes.includes(key) || kept.images.includes(image),
    )
    .map(({ key, onDelete }) => `${key} (onDelete: ${onDelete})`);
  if (protectedOnes.length > 0) {
    return {
      what: `the site of ${stack} protects ${shortList(NAMES_SHOWN, protectedOnes)}`,
      remedy:
        "If the data may go, remove protect from the volume and its VM. Then repeat this command.",
    };
  }
  const losses = volumes
    .filter(({ key, onDelete }) => onDelete === "delete" && kept.undeleted.includes(key))
    .map(({ key }) => `onDelete: delete for ${key}`);
  if (isErased) losses.unshift("onDestroy: erase");
  if (kept.allowsErasure || losses.length === 0) return undefined;
  const stated = shortList(NAMES_SHOWN, losses);
  return {
    what: `the state of ${stack} has ${stated}, but its site keeps that data`,
    remedy:
      "If the data may go, set the same in the site. " +
      `To keep it, first run: ${ownCommand("up")}`,
  };
}
