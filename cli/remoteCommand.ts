/** In `ssh kw1 ls -s`, the option belongs to `ls`. */
import { Command } from "commander";
import type { ParseOptionsResult } from "commander";

/**
 * Commander's `passThroughOptions` cannot do this: it would reject the options of the program
 * after a command, as in `status --stack prod`.
 */
export class Program extends Command {
  override parseOptions(words: string[]): ParseOptionsResult {
    const start = this.startOfRemoteCommand(words);
    if (start === undefined) return super.parseOptions(words);
    return super.parseOptions([...words.slice(0, start), "--", ...words.slice(start)]);
  }

  /** The index of the third word that is no option, if the first is `ssh`. */
  private startOfRemoteCommand(words: readonly string[]): number | undefined {
    const withValue = this.options.filter((one) => one.required).flatMap((o) => [o.short, o.long]);
    const operands: number[] = [];
    for (let index = 0; index < words.length && words[index] !== "--"; index++) {
      if (withValue.includes(words[index])) index++;
      else if (words[index]?.startsWith("-") === false) operands.push(index);
    }
    const [command = 0, , start] = operands;
    return words[command] === "ssh" ? start : undefined;
  }
}
