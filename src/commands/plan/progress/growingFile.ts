/** Reads a file while another process appends to it. */
import { closeSync, openSync, readFileSync } from "node:fs";
import { StringDecoder } from "node:string_decoder";

export class FileTailReader {
  private readonly descriptor: number;
  private readonly decoder = new StringDecoder();

  constructor(path: string) {
    this.descriptor = openSync(path, "r");
  }

  /** The text that was added since the previous call. */
  news(): string {
    return this.decoder.write(readFileSync(this.descriptor));
  }

  close(): void {
    closeSync(this.descriptor);
  }
}
