/** Shows a running `pulumi up` on a terminal or in a log, in place of Pulumi's own output. */
import type { Finished } from "../../../base/process";
import type { Follower } from "../../pulumi/engine";
import { parseSavedPlan } from "../../pulumi/planFile";
import { SecretHidingReader } from "../../pulumi/values";
import { draw } from "../../terminal/display";
import type { TtyScreen } from "../../terminal/display";
import type { Terminal } from "../../terminal/terminal";
import { FileTailReader } from "./growingFile";
import { ProgressTracker } from "./tracker";
import type { Shown } from "./tracker";

const EVERY_MS = 250;

/** A log gets the running steps after this silence: soon if they have changed, and else rarely. */
const SILENCE_SECONDS = { changed: 10, same: 60 };

/** A screen, or the function that adds a line to a log. */
export type ProgressOutput = TtyScreen | ((text: string) => void);

export const chooseProgressOutput = (terminal: Terminal): ProgressOutput =>
  terminal.screen ?? ((text) => terminal.note(text));

/** `lasting`: new lines that stay. `live`: what runs now. */
type Display = (lasting: readonly string[], live: readonly string[]) => void;

/** Redraws a screen at each call. A log gets the running steps only after a silence. */
export function makeProgressDisplay(output: ProgressOutput): Display {
  if (typeof output !== "function") return (lasting, live) => draw(output, lasting, live);
  let lastMs = Date.now();
  let lastLive = "";
  return (lasting, live) => {
    for (const text of lasting) output(text);
    if (lasting.length > 0) lastMs = Date.now();
    const withoutSeconds = live.join("\n").replace(/\d+ s\b/g, "");
    const seconds = SILENCE_SECONDS[withoutSeconds === lastLive ? "same" : "changed"];
    if (live.length === 0 || Date.now() - lastMs < seconds * 1000) return;
    output(live.join("\n"));
    lastMs = Date.now();
    lastLive = withoutSeconds;
  };
}

/** Shows the progress of a run from its event log. `savedPlan` has the secrets to hide. */
export function followProgress(output: ProgressOutput, savedPlan: string, shown: Shown): Follower {
  const reader = new SecretHidingReader(undefined);
  parseSavedPlan(savedPlan, reader);
  const redact = (text: string): string => reader.redact(text);
  return async (eventLog, finished) => {
    const tracker = new ProgressTracker(redact, shown, typeof output === "function");
    const display = makeProgressDisplay(output);
    const start = Date.now();
    const seconds = (): number => Math.round((Date.now() - start) / 1000);
    const log = new FileTailReader(eventLog);
    const news = (): string[] => tracker.read(log.news());
    const update = (): void =>
      display(news(), [tracker.headline(seconds()), ...tracker.activities()]);
    const timer = setInterval(update, EVERY_MS);
    try {
      const result = await finished;
      const last = [...news(), ...unlogged(result, tracker).map(redact)];
      display([...last, tracker.lastLine(seconds(), result.code === 0)], []);
    } finally {
      clearInterval(timer);
      log.close();
    }
  };
}

/** What Pulumi has printed, and its event log may lack. */
function unlogged({ stdout, stderr }: Finished, { isComplete }: ProgressTracker): string[] {
  return [isComplete ? "" : stdout.trim(), stderr.trim()].filter((text) => text !== "");
}
