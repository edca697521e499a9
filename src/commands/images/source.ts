/** The uncompressed bytes of an archive, from a file or from stdin. */
import { accessSync, constants, createReadStream, statSync } from "node:fs";
import { pipeline } from "node:stream";
import type { Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { startProgram } from "../../base/process";
import { findProgram } from "../../base/programs";
import { BYTES_PER_MIB } from "../../contract/sizes";
import { errorText, failUsage } from "../terminal/errors";

export const SAVE_IMAGE_REMEDY = "Make the archive with: docker save NAME:TAG -o FILE";

/** The first bytes of each format, by the program that reads it. */
const COMPRESSIONS = { gzip: "1f8b", zstd: "28b52ffd", xz: "fd377a585a00", bzip2: "425a68" };
const MAGIC_BYTES = 6;

export class ArchiveSource {
  readonly name: string;
  /** 0 for a pipe. */
  readonly size: number = 0;
  bytesRead = 0;
  private stream: Readable | undefined;

  /** Throws unless the file can be read. `-` is stdin. */
  constructor(private readonly path: string) {
    this.name = path === "-" ? "stdin" : path;
    if (path !== "-") this.size = readableSize(path);
    else if (process.stdin.isTTY) failUsage("stdin is a terminal", "Pipe an archive into it.");
  }

  async *read(): AsyncGenerator<Buffer> {
    const chunks = this.readRaw();
    let head = Buffer.alloc(0);
    while (head.length < MAGIC_BYTES) {
      const next = await chunks.next();
      if (next.done === true) break;
      head = Buffer.concat([head, next.value]);
    }
    if (head.length === 0) failUsage(`${this.name} is empty`, SAVE_IMAGE_REMEDY);
    if (head.toString("latin1", 0, 2) === "#!") {
      const remedy = "If it is from streamLayeredImage, run it, and pipe its output to the file -.";
      failUsage(`${this.name} is a script, not an image archive`, remedy);
    }
    const magic = head.toString("hex", 0, MAGIC_BYTES);
    const [format] = Object.entries(COMPRESSIONS).find(([, one]) => magic.startsWith(one)) ?? [];
    const whole = prepend(head, chunks);
    if (format === undefined) yield* whole;
    else if (format !== "gzip") yield* this.decompress(format, whole);
    else yield* pipeline(whole, createGunzip({ chunkSize: BYTES_PER_MIB }), () => undefined);
  }

  /** Also ends a read that waits for a pipe. */
  close(): void {
    this.stream?.destroy();
  }

  private async *readRaw(): AsyncGenerator<Buffer> {
    const { path } = this;
    this.stream =
      path === "-" ? process.stdin : createReadStream(path, { highWaterMark: BYTES_PER_MIB });
    const chunks: AsyncIterable<Buffer> = this.stream;
    for await (const chunk of chunks) {
      this.bytesRead += chunk.length;
      yield chunk;
    }
  }

  private async *decompress(program: string, input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    if (findProgram(program) === undefined) {
      failUsage(`${this.name} needs the program ${program}, which is not on PATH`, "Install it.");
    }
    const { child, finished } = startProgram(program, ["-dc"], { output: "duplex" });
    if (child.stdin === null || child.stdout === null) throw new Error(`${program} has no pipes`);
    try {
      // The program reports an input that ends early.
      pipeline(input, child.stdin, () => undefined);
      yield* child.stdout;
      const { code, stderr } = await finished;
      if (code !== 0) throw new Error(stderr.trim());
    } finally {
      child.kill();
    }
  }
}

async function* prepend(head: Buffer, rest: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  yield head;
  yield* rest;
}

function readableSize(path: string): number {
  try {
    accessSync(path, constants.R_OK);
  } catch (error) {
    failUsage(`${path} cannot be read: ${errorText(error)}`, SAVE_IMAGE_REMEDY);
  }
  const stats = statSync(path);
  if (stats.isDirectory()) failUsage(`${path} is a directory`, SAVE_IMAGE_REMEDY);
  return stats.isFile() ? stats.size : 0;
}
