/** Parsers for the values of options and arguments. */
import { InvalidArgumentError } from "commander";

export const collectOption = (value: string, values: string[] = []): string[] => [...values, value];

export function parseNonEmptyText(text: string): string {
  if (text === "") throw new InvalidArgumentError("It must not be empty.");
  return text;
}

export function parseWatchInterval(text: string): number {
  const value = parsePositiveInt(text);
  if (value > 86_400) throw new InvalidArgumentError("It must be at most a day.");
  return value;
}

export function parsePositiveInt(text: string): number {
  if (!/^[1-9]\d{0,9}$/.test(text)) {
    throw new InvalidArgumentError("It must be a whole number of at least 1.");
  }
  return Number(text);
}
