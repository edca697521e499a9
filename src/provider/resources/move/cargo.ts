/** What a move copies: the images of a VM and its /etc share. */
import { ProviderError } from "../../../base/errors";
import { parseRecord } from "../../../base/record";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { VmPlace } from "../../../clients/host/vmPlace";
import { sum } from "../../../contract/collections";
import { BYTES_PER_MIB, formatRoundedSize } from "../../../contract/sizes";
import type { Context } from "../../lifecycle/resource";

export interface MovedVolume {
  /** `VM.VOLUME` */
  key: string;
  /** The text of its ownership record. */
  record: string;
  phase: string;
  image: string;
  /** Without the holes of the image. */
  bytes: number;
}

export interface MoveSurvey {
  /** As `uname -m` prints it. */
  platform: string;
  isImported: boolean;
  /** Undefined if the host has no /etc share of the VM. */
  etcBytes: number | undefined;
  /** Image -> its data, without holes and compression. Undefined if it could not be measured. */
  dataBytes: ReadonlyMap<string, number | undefined>;
}

/** The volumes of the VM that a host records, also retained ones. */
export function recordedVmVolumes({ records, images }: HostFacts, vm: string): MovedVolume[] {
  return [...records].flatMap(([path, record]) => {
    if (!path.startsWith(`volumes/${vm}.`)) return [];
    const { image = "", phase = "ready" } = parseRecord(record) ?? {};
    const bytes = images.get(image)?.allocatedBytes ?? 0;
    return { key: path.slice("volumes/".length), record, phase, image, bytes };
  });
}

export const volumesToMove = (facts: HostFacts, vm: string): MovedVolume[] =>
  recordedVmVolumes(facts, vm).filter(({ phase }) => phase !== "retained");

export async function surveyForMove(
  context: Context,
  host: string,
  name: string,
): Promise<MoveSurvey> {
  const lines = await context.pool.get(host).ask(context, "move-survey", { name });
  const rows = lines.map((line) => line.split("\t"));
  const facts = new Map(rows.map(([key, value]) => [key, value]));
  const platform = facts.get("platform");
  if (!platform) throw new ProviderError("operation", `${host} has not named its platform`);
  const etcBytes = facts.has("etc-kib") ? Number(facts.get("etc-kib")) * 1024 : undefined;
  const sizes = rows.filter(([key]) => key === "tar-size");
  const dataBytes = new Map(sizes.map(([, image = "", hex = ""]) => [image, parseTarSize(hex)]));
  return { platform, isImported: facts.has("imported"), etcBytes, dataBytes };
}

/** Parses the 12 bytes of the size in a header of GNU tar: octal text, or binary from 8 GiB on. */
export function parseTarSize(hex: string): number | undefined {
  if (/^80[\da-f]{22}$/.test(hex)) return parseInt(hex.slice(2), 16);
  return /^(3[0-7]){11}00$/.test(hex) ? parseInt(Buffer.from(hex, "hex").toString(), 8) : undefined;
}

/**
 * The volumes with the space that their copies take. ZFS reports compressed blocks, which are
 * fewer. An image that could not be measured counts in full.
 */
export function measuredVolumes(facts: HostFacts, vm: string, survey: MoveSurvey): MovedVolume[] {
  return volumesToMove(facts, vm).map((volume) => {
    const { image, bytes } = volume;
    const data = survey.dataBytes.get(image) ?? facts.images.get(image)?.sizeBytes ?? 0;
    return { ...volume, bytes: Math.max(bytes, data) };
  });
}

export const bytesToMove = ({ facts }: VmPlace, vm: string, survey: MoveSurvey): number =>
  sum(measuredVolumes(facts, vm, survey).map(({ bytes }) => bytes)) + (survey.etcBytes ?? 0);

export const formatMovedBytes = (bytes: number): string =>
  formatRoundedSize(Math.ceil(bytes / BYTES_PER_MIB));
