/** Reads Markdown. */

/** The fenced blocks in this language, without their indentation. "" for commands. */
export function blocks(text: string, language: string): string[] {
  const found = text.matchAll(/^( *)```(\w*)\n([^]*?)^\1```$/gm);
  return [...found]
    .filter(([, , name]) => name === language)
    .map(([, indent = "", , body = ""]) => body.replaceAll(new RegExp(`^${indent}`, "gm"), ""));
}
