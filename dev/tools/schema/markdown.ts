/** What the generated pages have in common. Pure. */

export function table(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`;
  return [line(heads), line(heads.map(() => "---")), ...rows.map(line)].join("\n");
}

/** Text of a page with these paragraphs. */
export function page(paragraphs: readonly string[]): string {
  return `${paragraphs.join("\n\n").split("\n").map(wrapped).join("\n")}\n`;
}

/** Wraps prose at 100 columns. A row of a table must remain one line. */
function wrapped(line: string): string {
  return line.startsWith("|") ? line : line.replace(/(?=.{101})(.{1,100}) /g, "$1\n");
}
