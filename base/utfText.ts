/** Decodes UTF-8, or UTF-16 with a byte order mark, as Go's parser of YAML does. */
export function decodeUtfText(content: Buffer): string {
  const mark = content.subarray(0, 2).toString("hex");
  const encoding = { fffe: "utf-16le", feff: "utf-16be" }[mark];
  return new TextDecoder(encoding).decode(content);
}
