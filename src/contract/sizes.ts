/** Sizes for people, in the spelling of the site file. Pure. */

export const BYTES_PER_MIB = 1024 * 1024;
export const MIB_PER_GIB = 1024;
/** The units of the site file. The largest one is the first. */
export const MIB_PER_UNIT = new Map(Object.entries({ TiB: 1024 * 1024, GiB: 1024, MiB: 1 }));

/** Formats MiB in the largest unit that gives a whole number. */
export function formatSize(sizeMiB: number): string {
  for (const [unit, factor] of MIB_PER_UNIT) {
    if (sizeMiB >= factor && sizeMiB % factor === 0) return `${sizeMiB / factor}${unit}`;
  }
  return `${sizeMiB}MiB`;
}

/** A measured size, rounded down: `12.3GiB`. */
export const formatRoundedSize = (sizeMiB: number): string =>
  sizeMiB < 1024 ? `${sizeMiB}MiB` : `${Math.floor((sizeMiB * 10) / 1024) / 10}GiB`;

/** A measured size in bytes, rounded down. */
export const formatBytes = (bytes: number): string =>
  formatRoundedSize(Math.floor(bytes / BYTES_PER_MIB));

/** Formats a value of the input `hardwareParts`. States store the memory as `7168 MiB`. */
export const formatHardwareValue = (part: string): string =>
  part.replace(/^(\d+) MiB$/, (_, mib: string) => formatSize(Number(mib)));

/** `on hv1 at 192.0.2.21, with 2 vCPU and 4GiB`. Undefined if the hardware is unknown. */
export function vmHostAndSizeText(
  host: string,
  address: string,
  { vcpu, memory }: Readonly<Record<string, string>>,
): string | undefined {
  if (!vcpu || !memory) return undefined;
  const place = address === "" ? host : `${host} at ${address}`;
  return `on ${place}, with ${vcpu} vCPU and ${formatHardwareValue(memory)}`;
}

const QUANTITY_UNITS: Record<string, number> = {
  "": 1,
  m: 1e-3,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  P: 1e15,
  E: 1e18,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
  Pi: 2 ** 50,
  Ei: 2 ** 60,
};

/** Parses a quantity of Kubernetes: `500m`, `2Gi`. 0 for any other text. */
export function parseQuantityText(text: string): number {
  const [, digits = "0", unit = ""] =
    /^\+?((?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?)([mkKMGTPE]i?)?$/.exec(text) ?? [];
  return Number(digits) * (QUANTITY_UNITS[unit] ?? 0);
}
