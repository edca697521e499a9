/** Sizes for people, in the spelling of the site file. Pure. */

const LARGE_UNITS = { TiB: 1024 * 1024, GiB: 1024 };

/** Formats MiB in the largest unit that gives a whole number. */
export function formatSize(sizeMiB: number): string {
  for (const [unit, factor] of Object.entries(LARGE_UNITS)) {
    if (sizeMiB >= factor && sizeMiB % factor === 0) return `${sizeMiB / factor}${unit}`;
  }
  return `${sizeMiB}MiB`;
}

/** A measured size, rounded down: `12.3GiB`. */
export const roughSize = (sizeMiB: number): string =>
  sizeMiB < 1024 ? `${sizeMiB}MiB` : `${Math.floor((sizeMiB * 10) / 1024) / 10}GiB`;

/** Formats a value of the input `hardwareParts`. States store the memory as `7168 MiB`. */
export const hardwareText = (part: string): string =>
  part.replace(/^(\d+) MiB$/, (_, mib: string) => formatSize(Number(mib)));

/** `on hv1 at 192.0.2.21, with 2 vCPU and 4GiB`. Undefined if the hardware is unknown. */
export function describeVm(
  host: string,
  address: string,
  { vcpu, memory }: Readonly<Record<string, string>>,
): string | undefined {
  if (!vcpu || !memory) return undefined;
  const place = address === "" ? host : `${host} at ${address}`;
  return `on ${place}, with ${vcpu} vCPU and ${hardwareText(memory)}`;
}
