/** Columns of text for a terminal. Pure. */
import { stripVTControlCharacters } from "node:util";
import { withoutCommandMarks } from "../../contract/commands";

/**
 * Aligns the cells in columns. If the columns with a title do not fit the terminal, each row names
 * its titles instead. A last column without a title is a remark, which may wrap.
 */
export function formatTable(head: string[], rows: string[][], room?: number): string {
  if (rows.length === 0) return "";
  const all = [head, ...rows];
  const width = (cell: string): number =>
    stripVTControlCharacters(withoutCommandMarks(cell)).length;
  const widths = head.map((_, column) => Math.max(...all.map((row) => width(row[column] ?? ""))));
  const aligned = (row: string[]): string =>
    row
      .map((cell, column) => cell + " ".repeat((widths[column] ?? 0) - width(cell)))
      .join("  ")
      .trimEnd();
  const titled = head.findLastIndex((title) => title !== "") + 1;
  const fits = !room || all.every((row) => width(aligned(row.slice(0, titled))) <= room);
  return (fits ? all.map(aligned) : rows.map((row) => withTitles(head, row))).join("\n");
}

/** `hv1: QUORUM lost; API kept`. */
function withTitles([, ...titles]: string[], [name = "", ...cells]: string[]): string {
  const parts = cells.flatMap((cell, index) =>
    cell === "" ? [] : `${titles[index] ?? ""} ${cell}`.trimStart(),
  );
  return `${name}: ${parts.join("; ")}`;
}
