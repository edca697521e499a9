/** The images that a VM had left on a host, and that its move back there has set aside. */
import { parseRecord } from "../../../base/record";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { NO_IMAGE_IDENTITY } from "../../../contract/confirmation";
import type { Context } from "../../lifecycle/resource";

export interface OutdatedImage {
  /** `VM.VOLUME-TIME` */
  name: string;
  /** `VM.VOLUME` */
  volume: string;
  urn: string;
  path: string;
  sizeBytes: number;
}

/** Those of all stacks, without the ones that somebody has deleted by hand. Pure. */
export function listOutdatedImages({
  records,
  images,
}: Pick<HostFacts, "records" | "images">): OutdatedImage[] {
  return [...records].flatMap(([key, text]) => {
    const [, volume, time] = /^trash\/(.+)-(\w+)$/.exec(key) ?? [];
    if (volume === undefined || time === undefined) return [];
    const { urn = "", image = "" } = parseRecord(text) ?? {};
    const path = `${image}.trash-${time}`;
    const sizeBytes = images.get(path)?.sizeBytes;
    return sizeBytes === undefined
      ? []
      : { name: `${volume}-${time}`, volume, urn, path, sizeBytes };
  });
}

/** Deletes the image, if it is still as in `facts`. `context.urn` must be that of its record. */
export async function purgeOutdatedImage(
  context: Context,
  host: string,
  { machineId, identities }: HostFacts,
  { name, path }: OutdatedImage,
): Promise<void> {
  const listed = identities?.get(path)?.idle ?? NO_IMAGE_IDENTITY;
  await context.pool.get(host).operate(context, {
    script: "move-purge",
    machineId,
    parameters: { key: name, image: path, listed },
    seconds: context.workSeconds,
  });
}
