/** The images that a VM had left on a host, and that its move back there has set aside. */
import { parseRecord } from "../base/record";
import type { HostFacts } from "../clients/host/facts/hostFacts";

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
