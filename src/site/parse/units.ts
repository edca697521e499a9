/** Sizes and durations as people write them. Pure. */
import type { FaultAndRemedy } from "../../contract/faults";
import { MIB_PER_UNIT, formatSize } from "../../contract/sizes";

const DURATION_SECONDS: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3600 };

export const SIZE_PATTERN = /^[0-9]+(\.[0-9]+)? ?(MiB|GiB|TiB)$/;
export const DURATION_PATTERN = /^[0-9]+ ?(s|m|h)$/;

/** `20GiB`, `1.5GiB`, `512MiB` -> MiB. Undefined if it is not a size in whole MiB. */
export function parseSize(text: string): number | undefined {
  if (!SIZE_PATTERN.test(text)) return undefined;
  const unit = text.slice(-3);
  const sizeMiB = Number(text.slice(0, -3)) * (MIB_PER_UNIT.get(unit) ?? Number.NaN);
  return Number.isSafeInteger(sizeMiB) && sizeMiB > 0 ? sizeMiB : undefined;
}

const SIZE = /^(\d+(?:\.\d+)?|\.\d+) ?(?:([kmgtp])(i?)b?|(b))$/i;

/** Also for `4G`, which is read as 4GiB. NaN if it is no size. */
function mebibytesOf(text: string): number {
  const [, number, prefix = "b"] = SIZE.exec(text) ?? [];
  return Number(number) * 1024 ** ("bkmgtp".indexOf(prefix.toLowerCase()) - 2);
}

const isAmbiguous = (text: string): boolean => SIZE.exec(text)?.[3] === "";
const isCount = (number: number): boolean => Number.isSafeInteger(number) && number > 0;

/** Converts a size in the units of Kubernetes (`4Gi`), or in binary units of any case. */
export function normalizeSize(text: string): string {
  const sizeMiB = mebibytesOf(text);
  return isCount(sizeMiB) && !isAmbiguous(text) ? formatSize(sizeMiB) : text;
}

/** Says why a text is not a valid size, and how to write it. Undefined if it is valid. */
export function validateSize(text: string): FaultAndRemedy | undefined {
  if (parseSize(text) !== undefined) return undefined;
  const remedy = "write a number and MiB, GiB or TiB: 20GiB";
  if (/^[\d.]+$/.test(text)) return { what: "has no unit", remedy };
  if (/^\d+,\d/.test(text)) return { what: "has a comma in its number", remedy };
  if (!SIZE.test(text)) return { what: "is not a size", remedy };
  const rounded = Math.ceil(mebibytesOf(text));
  const what = isAmbiguous(text)
    ? "has an ambiguous unit: a power of 1000 for Kubernetes, and of 1024 for systemd and lsblk"
    : "is not a whole number of MiB above 0";
  return { what, remedy: isCount(rounded) ? `write ${formatSize(rounded)}` : remedy };
}

/** `90s`, `5m`, `2h` -> seconds. Undefined if it is not a duration. */
export function parseDuration(text: string): number | undefined {
  if (!DURATION_PATTERN.test(text)) return undefined;
  const seconds = Number(text.slice(0, -1)) * (DURATION_SECONDS[text.slice(-1)] ?? Number.NaN);
  return Number.isSafeInteger(seconds) && seconds > 0 ? seconds : undefined;
}

/** The units of Go and of systemd.time(7), in milliseconds. Months and years vary in length. */
const TIME_UNITS: readonly [RegExp, number][] = [
  [/^(ms|msec)$/, 1],
  [/^(s|secs?|seconds?)$/, 1000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
  [/^(w|weeks?)$/, 604_800_000],
];

/** NaN if the text is no duration. */
function secondsOf(text: string): number {
  // For systemd, M is a month.
  if (!/^((\d+(\.\d+)?|\.\d+) ?[a-z]+ ?){1,8}$/i.test(text) || /M(?![a-zA-Z])/.test(text))
    return NaN;
  const parts = [...text.toLowerCase().matchAll(/([\d.]+) ?([a-z]+)/g)].map(
    ([, count, unit = ""]) => {
      const [, milliseconds = NaN] = TIME_UNITS.find(([names]) => names.test(unit)) ?? [];
      return Math.round(Number(count) * milliseconds);
    },
  );
  return parts.reduce((sum, part) => sum + part) / 1000;
}

/** Converts Go's `1h30m` and `1.5h`, and systemd's `1h 30min`, to seconds. */
export function normalizeDuration(text: string): string {
  const seconds = secondsOf(text);
  return isCount(seconds) ? `${seconds}s` : text;
}

/** Says why a text is not a valid duration, and how to write it. Undefined if it is valid. */
export function validateDuration(text: string): FaultAndRemedy | undefined {
  if (parseDuration(text) !== undefined) return undefined;
  const remedy = "write a number and s, m or h: 90s";
  if (/^[\d.]+$/.test(text)) return { what: "has no unit", remedy };
  const [, count] = /^([1-9]\d{0,8}) ?M$/.exec(text) ?? [];
  if (count !== undefined) {
    return { what: "has an ambiguous unit: M is a month for systemd", remedy: `write ${count}m` };
  }
  const seconds = secondsOf(text);
  if (Number.isNaN(seconds)) return { what: "is not a duration", remedy };
  return { what: seconds === 0 ? "is not above 0" : "is not a whole number of seconds", remedy };
}
