/** Follows the file to which a running Nix writes its messages, in the format `internal-json`. */
import { closeSync, existsSync, fstatSync, openSync, readSync } from "node:fs";
import { stripVTControlCharacters } from "node:util";
import { z } from "zod";
import { parseJson } from "../contract/json";

interface NixLogLine {
  text: string;
  /** Whether Nix prints it only with `--verbose`. */
  isVerbose: boolean;
}

const PREFIX = "@nix ";
const INFO_LEVEL = 3;
const record = z.object({ level: z.number(), msg: z.string() });

export class NixLogReader {
  /** The end of the last complete line that was read. */
  private offset = 0;

  constructor(private readonly file: string) {}

  /** Reads the messages since the last call. An incomplete last line waits for the next call. */
  next(): NixLogLine[] {
    if (!existsSync(this.file)) return [];
    const descriptor = openSync(this.file, "r");
    try {
      const bytes = Buffer.alloc(fstatSync(descriptor).size - this.offset);
      readSync(descriptor, bytes, { position: this.offset });
      const length = bytes.lastIndexOf("\n") + 1;
      this.offset += length;
      return bytes.toString("utf8", 0, length).split("\n").slice(0, -1).flatMap(parseLine);
    } finally {
      closeSync(descriptor);
    }
  }
}

/**
 * Parses a line into its message, or into none if it only reports progress. A line of plain text is
 * from a program that Nix has started, and counts as a message.
 */
function parseLine(line: string): NixLogLine[] {
  const start = line.indexOf(PREFIX);
  if (start < 0) return [{ text: line, isVerbose: false }];
  if (!line.includes('"msg"')) return [];
  const { data } = record.safeParse(parseJson(line.slice(start + PREFIX.length)));
  if (data === undefined) return [];
  return [{ text: stripVTControlCharacters(data.msg), isVerbose: data.level > INFO_LEVEL }];
}
