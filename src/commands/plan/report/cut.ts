/**
 * Shortens a comment that is too long. Removes the least important items first, and reports that.
 * Pure.
 */

/** Items of one section that may be left out from the end. */
export interface CutBlock {
  /** Lines before the items. Empty if the block is empty. */
  head: string;
  items: string[];
  /** Lines after the items. */
  foot: string;
  /** What the items are called: `resources`. */
  noun: string;
  /** Blocks with a lower value are shortened first. */
  importance: number;
}

/** In bytes. GitHub refuses comments over 65,536 characters. Gitea and Forgejo accept more. */
export const MAX_COMMENT_BYTES = 60_000;

const bytes = (text: string): number => Buffer.byteLength(text);

/**
 * The blocks as one text of at most `longest` bytes. `where` ends the notes about omissions:
 * `: the artifact has all`.
 */
export function fit(blocks: readonly CutBlock[], where: string, longest: number): string {
  const kept = new Map(blocks.map((block) => [block, block.items.length]));
  const text = (): string => blocks.map((block) => render(block, kept, where)).join("");
  const byImportance = [...blocks].sort((a, b) => a.importance - b.importance);
  for (const block of byImportance) {
    if (bytes(text()) <= longest) break;
    leaveOut(block, kept, text, longest);
  }
  const whole = text();
  return bytes(whole) <= longest ? whole : cutOff(whole, where, longest);
}

/** Finds the largest number of items with which the text still fits. */
function leaveOut(
  block: CutBlock,
  kept: Map<CutBlock, number>,
  text: () => string,
  longest: number,
): void {
  let fits = 0;
  let tooMany = block.items.length;
  while (tooMany - fits > 1) {
    const middle = Math.floor((fits + tooMany) / 2);
    kept.set(block, middle);
    if (bytes(text()) <= longest) fits = middle;
    else tooMany = middle;
  }
  kept.set(block, fits);
}

function render(block: CutBlock, kept: ReadonlyMap<CutBlock, number>, where: string): string {
  const { head, items, foot, noun } = block;
  if (head === "" && items.length === 0) return "";
  const count = kept.get(block) ?? items.length;
  const missing = items.length - count;
  const note = missing === 0 ? "" : `\n*${missing} ${noun} left out${where}.*\n`;
  return `${head}${items.slice(0, count).join("")}${foot}${note}`;
}

/** Only needed if the parts that must stay are too long by themselves. */
function cutOff(text: string, where: string, longest: number): string {
  const note = `\n\n*The rest is left out${where}.*\n`;
  const encoded = Buffer.from(text);
  const end = encoded.lastIndexOf("\n", Math.max(0, longest - bytes(note) - CLOSING.length));
  return `${encoded.toString("utf8", 0, Math.max(0, end))}${CLOSING}${note}`;
}

/** Ends a block of code or folded details that the cut may have left open. */
const CLOSING = "\n```\n</details>\n";
