/** Writes keys of `cluster.backup` into a site file. The user's comments and form stay. */
import { readFileSync } from "node:fs";
import { isNode, isSeq, parseDocument, stringify } from "yaml";
import { isSiteModule, shownPath } from "../../../base/project";
import { decodeUtfText } from "../../../base/utfText";
import { ownCommand } from "../../../contract/commands";
import type { BackupSiteKeys } from "../../../site/model";
import { CliError, EXIT } from "../../../commands/terminal/errors";
import { replaceSiteText, requireEditableSite } from "../../../commands/setup/init/siteBytes";
import { editSiteText, insertYamlEntries } from "../../../commands/setup/init/siteText";

const PATH = ["cluster", "backup"];

/** Runs before anything changes. */
export function checkBackupSiteKeys(file: string, keys: BackupSiteKeys): void {
  if (Object.keys(keys).length > 0 && !isSiteModule(file)) {
    requireEditableSite(file, "backup setup");
  }
}

/** A site in TypeScript is a program, so its owner gets the keys to add. */
export function writeBackupSiteKeys(file: string, keys: BackupSiteKeys): void {
  if (Object.keys(keys).length === 0) return;
  if (isSiteModule(file)) {
    const lines = Object.entries(keys).map(([name, one]) => `  ${name}: ${JSON.stringify(one)},`);
    throw new CliError(
      [`The stack has the secrets. Set these keys of cluster.backup in ${shownPath(file)}:`]
        .concat(lines)
        .join("\n"),
      EXIT.findings,
      `Then continue with: ${ownCommand("backup setup")}`,
    );
  }
  const withKeys = (plain: string): string => Object.entries(keys).reduce(setKey, plain);
  replaceSiteText(file, editSiteText(decodeUtfText(readFileSync(file), true), withKeys));
}

function setKey(text: string, [name, value]: [string, unknown]): string {
  const present = parseDocument(text).getIn([...PATH, name], true);
  if (!isNode(present) || !present.range) return insertYamlEntries(text, PATH, { [name]: value });
  const [start, end] = present.range;
  if (isSeq(present) && present.flow !== true && Array.isArray(value)) {
    return appendItems(text, start, end, value);
  }
  const flow = stringify(value, { collectionStyle: "flow", blockQuote: false, lineWidth: 0 });
  const gap = text[start - 1] === ":" ? " " : "";
  // A block ends with its line.
  const ending = /\s*$/.exec(text.slice(start, end))?.[0] ?? "";
  const inline = flow.trimEnd().includes("\n") ? JSON.stringify(value) : flow.trimEnd();
  return text.slice(0, start) + gap + inline + ending + text.slice(end);
}

/** Adds a line for each item that the list between `start` and `end` lacks. */
function appendItems(text: string, start: number, end: number, items: unknown[]): string {
  const newline = text.includes("\r\n") ? "\r\n" : "\n";
  const indent = text.slice(text.lastIndexOf("\n", start) + 1, start);
  const present = text.slice(start, end);
  const words = present.replace(/#.*/g, "").split(/[\s"']+/);
  const lines = items
    .map(String)
    .filter((item) => !item.split(" ", 2).every((word) => words.includes(word)))
    .map((item) => `${newline}${indent}- ${stringify(item, { lineWidth: 0 }).trimEnd()}`);
  const lastItem = start + present.trimEnd().length;
  const lineEnd = lastItem + text.slice(lastItem).search(/\r?\n|$/);
  return text.slice(0, lineEnd) + lines.join("") + text.slice(lineEnd);
}
