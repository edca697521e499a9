/** Finds lines over 100 columns in scripts, Nix files and documents. ESLint checks TypeScript. */

const MOST_COLUMNS = 100;

/** `FILE:LINE` of each line over 100 columns. A line with a URL may be longer. */
export function longLines(file: string, text: string): string[] {
  return (file.endsWith(".md") ? proseOf(text) : text)
    .split("\n")
    .map((line, index) => ({ line, place: `${file}:${index + 1}` }))
    .filter(({ line }) => columnsOf(line) > MOST_COLUMNS && !/https?:\/\//.test(line))
    .map(({ place }) => place);
}

/** Empties the code blocks, tables and HTML of a document, which cannot be wrapped. */
function proseOf(text: string): string {
  return text
    .replace(/^ *```[^]*?^ *```$/gm, (block) => block.replace(/.+/g, ""))
    .replace(/^ *[|<].*/gm, "");
}

/** Counts characters, not UTF-16 code units. */
function columnsOf(line: string): number {
  return Array.from(line).length;
}
