/** Sorts the options after `--` by the command of Pulumi that knows them. Pure. */
import { failUsage } from "../terminal/errors";

export type PulumiSubcommand = "preview" | "up";

export const CONTINUE_ON_ERROR = "--continue-on-error";

/** The options that only one of the two commands has. Both get all others. */
const ONLY_FOR: ReadonlyMap<string, { command: PulumiSubcommand; hasValue?: true }> = new Map([
  [CONTINUE_ON_ERROR, { command: "up" }],
  ["--skip-preview", { command: "up" }],
  ["--yes", { command: "up" }],
  ["--strict", { command: "up" }],
  ["--plan", { command: "up", hasValue: true }],
  ["--secrets-provider", { command: "up", hasValue: true }],
  ["--import-file", { command: "preview", hasValue: true }],
]);

/** The report is made from these files. Another place would also receive the secrets as text. */
const OWN_FILES = ["--save-plan", "--event-log"];

/** Switches in one word, and the rest: `-yrp4` has `yr` and `p4`. */
const SHORT_OPTIONS = /^-(?<switches>[defhjryQ]*)(?<rest>[a-zA-Z].*)?$/s;

/** Drops the options that only another command of Pulumi accepts. Rejects reserved options. */
export function optionsForCommand(command: PulumiSubcommand, options: readonly string[]): string[] {
  const words = options.flatMap(withLongNames);
  const kept: string[] = [];
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const [name = ""] = word.split("=", 1);
    if (OWN_FILES.includes(name)) {
      failUsage(
        `pulumi-microvm needs ${name} itself`,
        "Remove the option, or use Pulumi's command.",
      );
    }
    const only = ONLY_FOR.get(name);
    const value = only?.hasValue === true && word === name ? words.splice(0, 1) : [];
    if (only === undefined || only.command === command) kept.push(word, ...value);
  }
  return kept;
}

/**
 * Replaces the short options that only one command has. `-x` is `--exclude` of both. `-y` and `-f`
 * go, because each `pulumi up` of ours has them.
 */
function withLongNames(word: string): string[] {
  const found = SHORT_OPTIONS.exec(word)?.groups;
  if (found === undefined) return [word];
  const { switches = "", rest = "" } = found;
  const shared = switches.replace(/[fy]/g, "");
  const isExclude = rest.startsWith("x");
  const short = shared + (isExclude ? "" : rest);
  const exclude = rest === "x" ? "--exclude" : rest.replace(/^x=?/, "--exclude=");
  return [...(short === "" ? [] : [`-${short}`]), ...(isExclude ? [exclude] : [])];
}

/** Whether the options can select another site file than that of the stack. */
export const overridesSite = (options: readonly string[]): boolean =>
  options.some((word) => /^--config-file(=|$)|^(-\w*c=?|--config=)?([\w.-]+:)?site=/.test(word));

/** Whether the user wants the run to go on after a failure. The last option counts. */
export function hasContinueOnError(options: readonly string[]): boolean {
  const last = options.findLast((word) => word.split("=", 1)[0] === CONTINUE_ON_ERROR);
  return last !== undefined && !/=(0|f|false)$/i.test(last);
}
