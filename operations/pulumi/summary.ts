/** Errors in one line. Pure. */

/**
 * Returns the first line, which says what failed. If it ends with a colon, it adds the causes from
 * the next lines, without their remedies. Another section shows those.
 */
export function summarizeError(text: string): string {
  const lines = text.split("\n").map((line) => line.trim());
  const [first = "", ...more] = lines.filter((line) => line !== "");
  if (!first.endsWith(":")) return first;
  const causes = more.map((line) => line.replace(/^- /, "").replace(/\. Remedy: .*$/, ""));
  return `${first} ${causes.join("; ")}`.trim();
}
