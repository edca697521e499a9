/** Replaces the text of a site file. Its encoding, its mode and a symbolic link to it stay. */
import { readFileSync, realpathSync, statSync } from "node:fs";
import { REPLACEMENT_CHAR, decodeUtfText, encodeLikeOriginal } from "../../../base/utfText";
import { failUsage } from "../../terminal/errors";
import { writeAtomically } from "./repository";

/** Throws if an edit would change other characters too. `editor`: the command or its flag. */
export function requireEditableSite(file: string, editor: string): void {
  if (!decodeUtfText(readFileSync(file)).includes(REPLACEMENT_CHAR)) return;
  failUsage(
    `${file} has characters in another encoding, such as Latin-1, which ${editor} would damage`,
    "Save it as UTF-8.",
  );
}

export function replaceSiteText(file: string, text: string): void {
  const content = encodeLikeOriginal(readFileSync(file), text);
  writeAtomically(realpathSync(file), content, statSync(file).mode);
}
