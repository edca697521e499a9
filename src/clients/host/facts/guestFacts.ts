/** Parses the probe of a guest, which scripts/guests/guest-probe.sh prints. Pure. */
import { ProviderError } from "../../../base/errors";
import { printable } from "../../../base/printable";
import { refuseNewerRecord } from "../../../base/record";
import type { FactProbe, ProbeTimestamp } from "./cache";
import { parseK0sFacts } from "./k0sFacts";
import type { K0sFacts } from "./k0sFacts";

export interface GuestFacts extends ProbeTimestamp {
  machineId: string;
  clockSeconds: number;
  /** When the provider received the answer, in seconds since the epoch by its own clock. */
  readAtSeconds: number;
  /** The running system: the target of /run/current-system. Empty without such a link. */
  system: string;
  /** Undefined if the guest has no unit k0s. */
  k0s: K0sFacts | undefined;
  /** What pods copy from it: the entries of resolv.conf, and a checksum as `hosts`. */
  podSettings?: Record<string, string>;
}

const FIELDS: Readonly<Record<string, RegExp>> = {
  "machine-id": /^[0-9a-f]{32}$/,
  clock: /^\d{1,15}$/,
  taken: /^\d{1,15}$/,
  "boot-id": /^[0-9a-f-]{0,36}$/,
  system: /^(\/nix\/store\/[^/\s]+)?$/,
  probed: /^$/,
};

/** Parses the lines of a guest's probe. An incomplete answer is an error. */
export function parseGuestFacts(name: string, lines: string[], readAtSeconds: number): GuestFacts {
  const fields = new Map<string, string>();
  const k0s: string[][] = [];
  const podSettings = new Map<string, string>();
  for (const line of lines) {
    const [key = "", value = "", ...rest] = line.split("\t").map(printable);
    if (key === "k0s") k0s.push([value, ...rest]);
    if (key === "pod-setting") podSettings.set(value, rest.join(" "));
    if (FIELDS[key]?.test(value) !== true) continue;
    if (fields.has(key)) throw malformed(name, `has ${key} twice`);
    fields.set(key, value);
  }
  const missing = Object.keys(FIELDS).filter((key) => !fields.has(key));
  if (missing.length > 0) throw malformed(name, `lacks ${missing.join(", ")}`);
  const field = (key: string): string => fields.get(key) ?? "";
  const k0sFacts = parseK0sFacts(k0s);
  refuseNewerRecord(`${name}: the record of the cluster`, k0sFacts?.record);
  return {
    bootId: field("boot-id"),
    takenAt: Number(field("taken")),
    machineId: field("machine-id"),
    clockSeconds: Number(field("clock")),
    readAtSeconds,
    system: field("system"),
    k0s: k0sFacts,
    ...(podSettings.size > 0 && { podSettings: Object.fromEntries(podSettings) }),
  };
}

function malformed(name: string, what: string): ProviderError {
  return new ProviderError("operation", `${name}: the answer of the guest's probe ${what}`);
}

export const GUEST_PROBE: FactProbe<GuestFacts> = { script: "guest-probe", parse: parseGuestFacts };
