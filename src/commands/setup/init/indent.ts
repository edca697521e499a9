/** Indents lines that the user can paste. */
export const indentLines = (lines: readonly string[]): string =>
  lines.map((line) => (line === "" ? "" : `    ${line}`)).join("\n");
