/**
 * The record of a soak run, in the file that SOAK_RECORD names: dev/lab/suites/soakRecord.ts.
 * A row of a table is recorded as soon as it passes, because some files run for an hour.
 */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { relative } from "node:path";

/** Rows do not depend on other tests. `SELECTION` in tests/selection.ts marks their titles. */
export const isRow = (title) => title.includes("(soak rows)");

/** The name of a test file, or of one of its rows, in the record. Two projects can share a file. */
export function entryOf({ path, context }, title) {
  const project = context.config.displayName?.name ?? "";
  const file = `${project} ${relative(process.cwd(), path)}`;
  return title === undefined ? file : `${file} ${JSON.stringify(title)}`;
}

/** The entries that have passed. Empty outside of soak runs. */
export function passedEntries() {
  const record = process.env["SOAK_RECORD"] ?? "";
  const lines = existsSync(record) ? readFileSync(record, "utf8").split("\n") : [];
  return new Set(lines.map((line) => line.replace(/^\d+ /, "")));
}

/** `count`: the number of tests that the entry represents. */
export function recordPassed(entry, count) {
  appendFileSync(process.env["SOAK_RECORD"], `${count} ${entry}\n`);
}
