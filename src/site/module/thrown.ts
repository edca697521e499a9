/** Explains in one line what a site's module has thrown. */
import { fileURLToPath } from "node:url";
import { inspect, types } from "node:util";
import { findFullDiskFault } from "../../base/fullDisk";
import { shownPath } from "../../base/project";
import { nodeErrorCode } from "../../contract/errors";
import type { FaultAndRemedy } from "../../contract/faults";

/** The file and the line of a frame. Compilation keeps the lines, but not the columns. */
const FRAME = /^(?: +at (?:.*? \(|async )?| ?)((?:file:\/\/)?\/.*?):(\d+)(?::\d+\)?)?$/gm;

export function explainThrown(error: unknown): FaultAndRemedy {
  if (!types.isNativeError(error)) {
    const what = `the module throws ${inspect(error, { breakLength: Infinity })}`;
    return { what, remedy: "correct its code" };
  }
  const fullDisk = findFullDiskFault(error);
  if (fullDisk !== undefined) return fullDisk;
  const message = error.message.trim().split("\n", 1).join("").trim();
  const place = findOwnFrame(error.stack ?? "");
  const at = place === undefined ? "" : ` at ${place}`;
  if (String(nodeErrorCode(error)).endsWith("MODULE_NOT_FOUND")) {
    const remedy = "correct the path, or install the package with npm";
    return { what: `an import fails${at}: ${message}`, remedy };
  }
  const [, syntax] = /^ParseError: (.*)/.exec(message) ?? [];
  const what = syntax ? `syntax error${at}: ${syntax}` : `the module throws${at}: ${message}`;
  return { what, remedy: "correct its code" };
}

/** FILE:LINE of the innermost frame in the user's code. */
export function findOwnFrame(stack: string): string | undefined {
  for (const [, place = "", line = ""] of stack.matchAll(FRAME)) {
    const file = place.startsWith("file:") ? fileURLToPath(place) : place;
    if (file.includes("/node_modules/") || file.startsWith(__dirname)) continue;
    return `${shownPath(file)}:${line}`;
  }
  return undefined;
}
