/**
 * Translates a schedule of Go's robfig/cron 3, which K8up and Kubernetes use, into a pattern that
 * has only lists of numbers. Libraries for cron agree on those, but not on much else. Pure.
 *
 *     0 22/1 ? * SUN-TUE    0 22,23 * * 0,1,2
 *     0 3 * * 7             refused, because Sunday is only 0
 */

interface Field {
  min: number;
  max: number;
  /** From `min` on. */
  names?: string[];
}

const FIELDS: readonly Field[] = [
  { min: 0, max: 59 },
  { min: 0, max: 23 },
  { min: 1, max: 31 },
  { min: 1, max: 12, names: "jan feb mar apr may jun jul aug sep oct nov dec".split(" ") },
  { min: 0, max: 6, names: "sun mon tue wed thu fri sat".split(" ") },
];

const DESCRIPTORS = new Map([
  ["@yearly", "0 0 1 1 *"],
  ["@annually", "0 0 1 1 *"],
  ["@monthly", "0 0 1 * *"],
  ["@weekly", "0 0 * * 0"],
  ["@daily", "0 0 * * *"],
  ["@midnight", "0 0 * * *"],
  ["@hourly", "0 * * * *"],
]);

/** `*`, `5`, `1-5` or `MON-FRI`, each with or without a step. */
const RANGE = /^(?:(?<any>[*?])|(?<first>\w+)(?:-(?<last>\w+))?)(?:\/(?<step>\d+))?$/;

/** Undefined if robfig/cron refuses the schedule. It must have no time zone. */
export function toPlainCronPattern(schedule: string): string | undefined {
  const texts = (DESCRIPTORS.get(schedule) ?? schedule).trim().split(/\s+/);
  if (texts.length !== FIELDS.length) return undefined;
  const lists = FIELDS.map((field, index) => listField(texts[index] ?? "", field));
  return lists.includes(undefined) ? undefined : lists.join(" ");
}

/**
 * A star stays, because it differs from a list of all values: a day must match both the day of the
 * month and the weekday if one of them is a star, and otherwise either.
 */
function listField(text: string, field: Field): string | undefined {
  const ranges = text.split(",").filter((range) => range !== "");
  const values = ranges.map((range) => listRange(range, field));
  if (values.length === 0 || values.includes(undefined)) return undefined;
  return ranges.some((range) => /^[*?](\/0*1)?$/.test(range)) ? "*" : values.join();
}

function listRange(text: string, { min, max, names = [] }: Field): number[] | undefined {
  const { any, first, last, step } = RANGE.exec(text)?.groups ?? {};
  const toNumber = (word = ""): number => {
    const index = names.indexOf(word.toLowerCase());
    return index >= 0 ? min + index : Number(/^\d+$/.exec(word)?.[0]);
  };
  const start = any ? min : toNumber(first);
  // `5/20` means `5-59/20`.
  const end = last === undefined && (any ?? step) ? max : toNumber(last ?? first);
  const distance = Number(step ?? 1);
  if (!(min <= start && start <= end && end <= max && distance > 0)) return undefined;
  const length = Math.floor((end - start) / distance) + 1;
  return Array.from({ length }, (_, index) => start + index * distance);
}
