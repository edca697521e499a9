/** Text of users and hosts as literals of other languages. Pure. */

export const nixString = (text: string): string =>
  `"${text
    .replace(/[\\"]|\$(?=\{)/g, "\\$&")
    .replaceAll("\n", "\\n")
    .replaceAll("\r", "\\r")}"`;

export const nixList = (texts: readonly string[]): string =>
  `[ ${texts.map((text) => `${nixString(text)} `).join("")}]`;
