/** Text in UTF-8, or in UTF-16 with a byte order mark, as Go's parser of YAML reads it. */

/** Stands for bytes that are not valid in the encoding. */
export const REPLACEMENT_CHAR = "\uFFFD";

function encodingOf(content: Buffer): string {
  const mark = content.subarray(0, 2).toString("hex");
  return { fffe: "utf-16le", feff: "utf-16be" }[mark] ?? "utf-8";
}

/** With `keepsMark`, the text begins with the byte order mark of the content, if it has one. */
export const decodeUtfText = (content: Buffer, keepsMark = false): string =>
  new TextDecoder(encodingOf(content), { ignoreBOM: keepsMark }).decode(content);

export function encodeLikeOriginal(original: Buffer, text: string): Buffer {
  const encoding = encodingOf(original);
  const bytes = Buffer.from(text, encoding === "utf-8" ? "utf8" : "utf16le");
  return encoding === "utf-16be" ? bytes.swap16() : bytes;
}

/** Removes the byte order mark, and turns each line break of YAML (CR LF, CR) into LF. */
export function normalizeLineBreaks(text: string): string {
  return text.replace(/^\uFEFF+/, "").replace(/\r{1,2}\n|\r/g, "\n");
}
