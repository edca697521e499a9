/**
 * An S3 server for the backups of real NixOS. It listens only on this machine's loopback, which the
 * VMs reach as the gateway of QEMU's network. This machine has no route to that gateway, so its
 * restic takes the server as a proxy. Then one address works for both.
 */
import { spawn } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findProgram } from "../../../src/base/programs";
import { shellWord } from "../../../src/base/shell";
import { waitFor } from "../../support/progress";
import { isFree } from "../machines/freePorts";
import { objectStoreCommand } from "../standIns/objectStore";
import { GATEWAY } from "./qemu";

const PORT = 7071;
const LISTENS = `127.0.0.1:${PORT}`;
const NAME = "backups";

export class Bucket {
  /** Has the wrapper of restic. It must be first on the PATH of the user's commands. */
  readonly programs: string;
  private isServed = false;

  constructor(private readonly directory: string) {
    this.programs = join(directory, "programs");
  }

  /** Serves it until this process ends. Returns its address. */
  async serve(): Promise<string> {
    if (!this.isServed) {
      this.wrapRestic();
      await this.startServer();
      this.isServed = true;
    }
    return `s3:http://${GATEWAY}:${PORT}/${NAME}`;
  }

  private wrapRestic(): void {
    const restic = findProgram("restic");
    if (restic === undefined) throw new Error("restic is not on PATH");
    const proxy = `HTTP_PROXY=http://${LISTENS} NO_PROXY= no_proxy=`;
    const script = `#!/bin/sh\n${proxy} exec ${shellWord(restic.file)} "$@"\n`;
    mkdirSync(this.programs, { recursive: true });
    writeFileSync(join(this.programs, "restic"), script, { mode: 0o755 });
  }

  private async startServer(): Promise<void> {
    // Otherwise the backups and their keys would go to the program that has the port.
    if (!(await isFree(PORT))) {
      throw new Error(`the bucket needs ${LISTENS}: stop the program that listens there`);
    }
    const { command, env } = await objectStoreCommand(this.directory, LISTENS, NAME);
    const [program = "", ...words] = command;
    const server = spawn(program, words, { env, stdio: ["ignore", "ignore", "inherit"] });
    server.unref();
    process.once("exit", () => server.kill());
    await waitFor(`the bucket at ${LISTENS}`, 60, () =>
      fetch(`http://${LISTENS}`).then(() => undefined, String),
    );
  }
}
