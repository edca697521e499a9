/**
 * The outputs that the manual shows. Each is a `text` block below a line `<!-- screen: NAME -->`.
 * A scenario compares it with what the command prints. RECORD_SCREENS=1 writes the block instead.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { wrapForTerminal } from "../src/commands/terminal/wrap";
import { checkout } from "../dev/lab/paths";
import { read } from "./documents";

const COLUMNS = 100;
const FULL_ROW = new RegExp(`.{${COLUMNS}}(?=.)`, "g");
const SCREEN = /^<!-- screen: ([\w-]+) -->\n```text\n([^]*?)^```$/gm;
const PROGRESS = /^.* \.\.\. \d+ s\n/gm;

/** What differs between two runs, or two machines. */
const VARYING: [RegExp, string][] = [
  [/\s+/g, " "],
  [/\bnpx /g, ""],
  // Whether an app writes during its backup is a matter of chance.
  [/ Its pods paused for [\d.]+ s\./g, ""],
  [/\d{4}-\d\d-\d\d[ T][\d:.]+(Z| UTC)|\d{8}T\d{6}Z|\b\d+(m ago| minutes?)/g, "TIME"],
  // The end of a row can split the name of a volume.
  [/\bpvc-( ?[\da-f-]){36}|\bage1\w+|\b[\da-f]{8,}\b(?!-)/g, "ID"],
  [/-[\da-z]{6,10}-[b-df-hj-np-tv-z\d]{5}\b/g, "-POD"],
  [/\b\d[\d.,]* ?([KMGT]iB|bytes?|v?CPU)\b/g, "SIZE"],
  // The timers may have made further backups meanwhile.
  [/((?:ID TIME|TIME\.tar).{10,40}? )\1+/g, "$1"],
  [/(ID TIME \d+ PVCs? \d+ files?, SIZE \w+ (one moment|moments \d+ s apart) )+/g, "RUNS "],
  [/\d+ newer (backup|run)s?/g, "newer $1s"],
  // A row can end anywhere in a word that is longer than the screen is wide.
  [/ /g, ""],
];

export const withoutVaryingParts = (screen: string): string =>
  VARYING.reduce((text, [part, name]) => text.replace(part, name), screen);

/** The screens of a page, by name. */
export function readScreens(page: string): Map<string, string> {
  return new Map([...read(page).matchAll(SCREEN)].map(([, name = "", text = ""]) => [name, text]));
}

/** The output as it stays on a terminal, and for the stack `lab`: other labs add a number. */
export function asScreen(output: string): string {
  const lasting = output.replace(PROGRESS, "").replace(/\blab\d+\b/g, "lab");
  const rows = wrapForTerminal(lasting.replace(/^\s*\n/, "").trimEnd(), COLUMNS).replace(
    FULL_ROW,
    "$&\n",
  );
  return `${rows.replace(/ +$/gm, "")}\n`;
}

/** Written at the end: a lab's project is this checkout, so an edit would appear in its plans. */
const changed: Parameters<typeof recordScreen>[] = [];
afterAll(() => {
  for (const one of changed) recordScreen(...one);
});

/** Expects that the page shows this output, apart from times, IDs, sizes and white space. */
export function expectScreen(page: string, name: string, output: string): void {
  const shown = readScreens(page).get(name);
  if (shown === undefined) throw new Error(`${page} has no screen ${name}`);
  const screen = asScreen(output);
  if (withoutVaryingParts(screen) === withoutVaryingParts(shown)) return;
  if (process.env["RECORD_SCREENS"] === "1") changed.push([page, name, screen]);
  else expect(screen).toBe(shown);
}

function recordScreen(page: string, name: string, screen: string): void {
  const block = `<!-- screen: ${name} -->\n\`\`\`text\n${screen}\`\`\``;
  const text = read(page).replace(SCREEN, (old, found) => (found === name ? block : old));
  writeFileSync(join(checkout, page), text);
}
