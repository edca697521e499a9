/**
 * Runs a script that takes gigabytes, with an `ssh` of its own. The shared connection to a guest
 * would pass each byte through this process twice, in small messages.
 */
import { join } from "node:path";
import { Duplex, PassThrough } from "node:stream";
import { withPrivateDirectory } from "../../base/privateDirectory";
import { startProgram } from "../../base/process";
import type { StartedProgram } from "../../base/process";
import { exec } from "./exec";
import type { ScriptChannel, ScriptRun } from "./exec";
import { SCRIPT_LOADER } from "./script";
import { sshConfigFiles, sshHostAlias, writeSshFiles } from "./sshConfig";
import type { SshTarget } from "./sshConfig";

/** Processors have instructions for AES, but not for OpenSSH's default. An earlier line wins. */
const FAST_CIPHER = "\nHost *\n  Ciphers ^aes128-gcm@openssh.com\n";

/** Returns the lines of the script. Log in to the target first, as root: see `sshConfigFiles`. */
export function runBulkScript(name: string, target: SshTarget, run: ScriptRun): Promise<string[]> {
  return withPrivateDirectory((directory) => {
    const files = sshConfigFiles(directory, target);
    writeSshFiles(directory, files.set("config", `${files.get("config") ?? ""}${FAST_CIPHER}`));
    const words = ["-F", join(directory, "config"), sshHostAlias(0), SCRIPT_LOADER];
    run.wait.doing = () => "transferring data";
    return exec(name, new ProcessChannel(startProgram("ssh", words, { output: "duplex" })), run);
  });
}

class ProcessChannel extends Duplex implements ScriptChannel {
  readonly stderr = new PassThrough();
  exitCode: number | null = null;

  constructor(private readonly program: StartedProgram) {
    super({ autoDestroy: false });
    program.child.stdout?.on("data", (chunk: Buffer) => this.push(chunk));
    program.child.stderr?.pipe(this.stderr);
    void program.finished
      .then(({ code, signal }) => (this.exitCode = signal === null ? code : null))
      .catch(() => undefined)
      .then(() => this.destroy());
  }

  override _read(): void {
    // The output is pushed as it arrives, and `exec` limits it.
  }

  /** A write fails if the script has ended. Its result says why. */
  override _write(bytes: Buffer, _: unknown, done: () => void): void {
    this.program.child.stdin?.write(bytes, () => done());
  }

  override _final(done: () => void): void {
    this.program.child.stdin?.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.program.child.kill();
    done(error);
  }
}
