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
  const facts = new Map(lines.map((line) => line.split("\t")).map(([key, value]) => [key, value]));
  const platform = facts.get("platform");
  if (!platform) throw new ProviderError("operation", `${host} has not named its platform`);
  const etcBytes = facts.has("etc-kib") ? Number(facts.get("etc-kib")) * 1024 : undefined;
  return { platform, isImported: facts.has("imported"), etcBytes };
}

export const bytesToMove = ({ facts }: VmPlace, vm: string, { etcBytes = 0 }: MoveSurvey): number =>
  sum(volumesToMove(facts, vm).map(({ bytes }) => bytes)) + etcBytes;

export const formatMovedBytes = (bytes: number): string =>
  formatRoundedSize(Math.ceil(bytes / BYTES_PER_MIB));
