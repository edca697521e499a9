/** The text of a file in one of YAML's encodings: UTF-8, UTF-16 or UTF-32. Pure. */
import { isUtf8 } from "node:buffer";

export const REPLACEMENT_CHAR = "\uFFFD";

export const NOT_UTF8 = {
  code: "encoding",
  what: "there are bytes that are not UTF-8: the file has another encoding, such as Latin-1",
  remedy: "save it as UTF-8",
} as const;

export interface DecodedText {
  text: string;
  /** Some bytes are not valid in the encoding. The text has U+FFFD in their place. */
  isLossy: boolean;
}

/** By the byte order mark, else by the zeros of the first character. */
function encodingOf(bytes: Buffer) {
  const start = bytes.toString("hex", 0, 4);
  if (/^0000(feff|00..)/.test(start)) return "utf-32be";
  if (/^(fffe|..00)0000/.test(start)) return "utf-32le";
  if (/^(feff|00)/.test(start)) return "utf-16be";
  return /^(fffe|..00)/.test(start) ? "utf-16le" : "utf-8";
}

/** Detects the encoding of a file, and decodes it. The text keeps its byte order mark. */
export function decode(bytes: Buffer): DecodedText {
  const encoding = encodingOf(bytes);
  if (encoding === "utf-32be") return fromUtf32(bytes, "readUInt32BE");
  if (encoding === "utf-32le") return fromUtf32(bytes, "readUInt32LE");
  if (encoding !== "utf-8") return fromUtf16(bytes, encoding);
  return { text: bytes.toString("utf8"), isLossy: !isUtf8(bytes) };
}

export function encodeLikeOriginal(original: Buffer, text: string): Buffer {
  const encoding = encodingOf(original);
  if (encoding === "utf-8") return Buffer.from(text);
  if (encoding === "utf-16le") return Buffer.from(text, "utf16le");
  if (encoding === "utf-16be") return Buffer.from(text, "utf16le").swap16();
  const points = Array.from(text, (character) => character.codePointAt(0) ?? 0);
  const bytes = Buffer.alloc(4 * points.length);
  for (const [index, point] of points.entries()) bytes.writeUInt32LE(point, 4 * index);
  return encoding === "utf-32be" ? bytes.swap32() : bytes;
}

function fromUtf16(bytes: Buffer, encoding: string): DecodedText {
  const text = new TextDecoder(encoding, { ignoreBOM: true }).decode(bytes);
  return { text, isLossy: text.includes(REPLACEMENT_CHAR) };
}

function fromUtf32(bytes: Buffer, read: "readUInt32BE" | "readUInt32LE"): DecodedText {
  const text = Array.from({ length: Math.ceil(bytes.length / 4) }, (_, index) => {
    const point = 4 * index + 4 <= bytes.length ? bytes[read](4 * index) : Infinity;
    return point <= 0x10ffff ? String.fromCodePoint(point) : REPLACEMENT_CHAR;
  }).join("");
  return { text, isLossy: text.includes(REPLACEMENT_CHAR) };
}

/** Removes the byte order mark, and turns each line break of YAML (CR LF, CR) into LF. */
export function normalizeLineBreaks(text: string): string {
  return text.replace(/^\uFEFF+/, "").replace(/\r{1,2}\n|\r/g, "\n");
}
