/** Keeps a long list to what a person reads. The JSON has all of it. Pure. */
import { ownCommand } from "../../../contract/commands";

const MAX_SHOWN = 8;
const FIRST_OF_MANY = 5;

export const SEE_ALL = `To see them all: ${ownCommand("status --json")}`;

/** All of a few items, and the first of many. */
export const selectShown = <T>(items: readonly T[]): readonly T[] =>
  items.length <= MAX_SHOWN ? items : items.slice(0, FIRST_OF_MANY);

/** The last line of a list that is too long for a screen. */
export const describeRowsLeftOut = (count: number): string => `and ${count} more. ${SEE_ALL}`;

/** The rows that are shown, and a line that counts the others. */
export function foldRows(rows: readonly string[]): string[] {
  const shown = selectShown(rows);
  const rest = rows.length - shown.length;
  return rest > 0 ? [...shown, describeRowsLeftOut(rest)] : [...shown];
}
