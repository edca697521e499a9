/** The images that a VM had left on a host, and that a move back or a recovery has set aside. */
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
  /** A recovery has set it aside. No move has copied its data, so it may have last writes. */
  isAbandoned: boolean;
}

/** Those of all stacks, without the ones that somebody has deleted by hand. Pure. */
export function listOutdatedImages({
  records,
  images,
}: Pick<HostFacts, "records" | "images">): OutdatedImage[] {
  return [...records].flatMap(([key, text]) => {
    const [, volume, time] = /^trash\/(.+)-(\w+)$/.exec(key) ?? [];
    if (volume === undefined || time === undefined) return [];
    const { urn = "", image = "", phase } = parseRecord(text) ?? {};
    const path = `${image}.trash-${time}`;
    const sizeBytes = images.get(path)?.sizeBytes;
    if (sizeBytes === undefined) return [];
    const isAbandoned = phase === "abandoned";
    return { name: `${volume}-${time}`, volume, urn, path, sizeBytes, isAbandoned };
  });
}
