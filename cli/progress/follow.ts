/** Shows a running `pulumi up` on a terminal, in place of Pulumi's own output. */
import { closeSync, openSync, readFileSync } from "node:fs";
import { StringDecoder } from "node:string_decoder";
import type { Finished } from "../../base/process";
import { parsePlanFile } from "../preview/planFile";
import type { Follower } from "../preview/run";
import { ValueReader } from "../preview/values";
import { draw } from "./display";
import type { Screen } from "./display";
import { Tracker } from "./tracker";
import type { Shown } from "./tracker";

const EVERY_MS = 250;

/** `savedPlan`: that of the preview. It has the secrets to hide. */
export function progressOn(screen: Screen, savedPlan: string, shown?: Shown): Follower {
  const reader = new ValueReader(undefined);
  parsePlanFile(savedPlan, reader);
  const redact = (text: string): string => reader.redact(text);
  return async (eventLog, finished) => {
    const tracker = new Tracker(redact, shown);
    const start = Date.now();
    const headline = (): string => tracker.headline(Math.round((Date.now() - start) / 1000));
    const file = openSync(eventLog, "r");
    const decoder = new StringDecoder();
    // Each read continues where the previous one has ended.
    const news = (): string[] => tracker.read(decoder.write(readFileSync(file)));
    const update = (): void => draw(screen, news(), [headline(), ...tracker.activities()]);
    const timer = setInterval(update, EVERY_MS);
    const stop = (): void => clearInterval(timer);
    // Each write to a closed terminal would send another SIGTERM, and cut the engine's cleanup.
    process.once("SIGHUP", stop).once("SIGTERM", stop);
    try {
      const result = await finished;
      draw(screen, [...news(), ...unlogged(result, tracker).map(redact), headline()], []);
    } finally {
      stop();
      process.off("SIGHUP", stop).off("SIGTERM", stop);
      closeSync(file);
    }
  };
}

/** What Pulumi has printed, and its event log may lack. */
function unlogged({ stdout, stderr }: Finished, { isComplete }: Tracker): string[] {
  return [isComplete ? "" : stdout.trim(), stderr.trim()].filter((text) => text !== "");
}
