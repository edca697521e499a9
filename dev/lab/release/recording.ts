/** The recording of a release: a directory in tests/fixtures/releases, named after its commit. */
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { z } from "zod";
import { checkout } from "../paths";

const RELEASES = join(checkout, "tests", "fixtures", "releases");

export class Recording {
  constructor(readonly commit: string) {}

  /** The recordings that have this file. Older releases did not have everything. */
  static having(name: string): Recording[] {
    const all = readdirSync(RELEASES).map((commit) => new Recording(commit));
    return all.filter((recording) => existsSync(recording.at(name)));
  }

  at(name: string): string {
    return join(RELEASES, this.commit, name);
  }

  read(name: string): string {
    return readFileSync(this.at(name), "utf8");
  }

  readJson<T>(name: string, schema: z.ZodType<T>): T {
    return schema.parse(JSON.parse(this.read(name)));
  }

  write(name: string, text: string): void {
    mkdirSync(dirname(this.at(name)), { recursive: true });
    writeFileSync(this.at(name), text);
  }

  writeJson(name: string, value: unknown): void {
    this.write(name, `${JSON.stringify(value, undefined, 1)}\n`);
  }
}
