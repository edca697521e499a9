/** Parsers for the values of options and arguments. */
import { InvalidArgumentError } from "commander";

export const collectValues = (value: string, values: string[] = []): string[] => [...values, value];

export function someText(text: string): string {
  if (text === "") throw new InvalidArgumentError("It must not be empty.");
  return text;
}

export function intervalSeconds(text: string): number {
  const value = wholeNumber(text);
  if (value > 86_400) throw new InvalidArgumentError("It must be at most a day.");
  return value;
}

export function wholeNumber(text: string): number {
  if (!/^[1-9]\d{0,9}$/.test(text)) {
    throw new InvalidArgumentError("It must be a whole number of at least 1.");
  }
  return Number(text);
}
