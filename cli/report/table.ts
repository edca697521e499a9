/** Columns of text for a terminal. Pure. */

// eslint-disable-next-line no-control-regex -- the marks of colors take no room
const COLOR = /\u001b\[[0-9;]*m/g;

export function formatTable(head: string[], rows: string[][]): string {
  if (rows.length === 0) return "";
  const all = [head, ...rows];
  const width = (cell: string): number => cell.replace(COLOR, "").length;
  const widths = head.map((_, column) => Math.max(...all.map((row) => width(row[column] ?? ""))));
  return all
    .map((row) =>
      row
        .map((cell, column) => cell + " ".repeat((widths[column] ?? 0) - width(cell)))
        .join("  ")
        .trimEnd(),
    )
    .join("\n");
}
