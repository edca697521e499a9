/**
 * `pulumi-microvm logs`: the console of a VM. microvm.nix connects the serial port of QEMU and of
 * Cloud Hypervisor to the output of microvm@NAME, so the journal of the hypervisor has it.
 */
import { PassThrough, Writable } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { stripVTControlCharacters } from "node:util";
import { hasReason } from "../../base/errors";
import { printable } from "../../base/printable";
import { ownCommand } from "../../contract/commands";
import { findMachineByName } from "../stack/machines";
import { withHostPool } from "../stack/stackHosts";
import { CliError, EXIT } from "../terminal/errors";
import { runInterruptibly } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";

/** 24 days. Node's timers cannot wait much longer. */
const MAX_FOLLOW_MS = 24 * 86_400_000;

export interface LogsFlags extends StackFlags {
  follow: boolean;
  lines: number;
}

export async function logsCommand(
  terminal: Terminal,
  name: string,
  flags: LogsFlags,
): Promise<void> {
  const { config, host, vm } = await findMachineByName(terminal, flags, name);
  if (vm === undefined) {
    const remedy = `For its journal, run: ${ownCommand(`ssh ${name} journalctl -b`)}`;
    throw new CliError(`${name} is a hypervisor, not a VM`, EXIT.usage, remedy);
  }
  return runInterruptibly(async (signal) => {
    const call = {
      urn: name,
      deadline: Date.now() + MAX_FOLLOW_MS,
      signal,
      status: () => undefined,
    };
    const query = {
      name: vm.name,
      lines: String(flags.lines),
      follow: flags.follow ? "yes" : "no",
    };
    // The input stays open. Its end tells the script that nobody reads any more.
    const data = { input: new PassThrough(), output: new VmConsolePrinter(terminal) };
    try {
      await withHostPool(config, (pool) => pool.get(host).transfer(call, "console", query, data));
      if (data.output.isEmpty) terminal.note(`the journal of ${host} has no lines of ${name}`);
    } catch (error) {
      if (!hasReason(error, "cancelled")) throw error;
    }
  });
}

/** Prints whole lines, without control characters. journald limits the length of a line. */
export class VmConsolePrinter extends Writable {
  isEmpty = true;
  private readonly decoder = new StringDecoder("utf8");
  private rest = "";

  constructor(private readonly terminal: Pick<Terminal, "print">) {
    super();
  }

  override _write(chunk: Buffer, _: BufferEncoding, done: () => void): void {
    const lines = (this.rest + this.decoder.write(chunk)).split("\n");
    this.rest = lines.pop() ?? "";
    for (const line of lines) this.print(line);
    done();
  }

  override _final(done: () => void): void {
    const last = this.rest + this.decoder.end();
    if (last !== "") this.print(last);
    done();
  }

  private print(line: string): void {
    this.isEmpty = false;
    // `printable` alone would leave the parameters of colors, movements and titles.
    this.terminal.print(printable(stripVTControlCharacters(line)).trimEnd());
  }
}
