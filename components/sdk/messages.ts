/** The SDK's log and its RunError, for any text. All messages of the program pass through here. */
import { RunError as SdkRunError } from "@pulumi/pulumi/errors";
import * as sdkLog from "@pulumi/pulumi/log";
import { getStack } from "@pulumi/pulumi/metadata";
import { adviseThroughEngine } from "../../src/base/adviceFile";
import { toEngineText } from "../../src/base/printable";
import { readRunSettings } from "../../src/base/runSettings";
import { leasedConfigStack } from "../../src/contract/lifetime";

/** The message as the engine and the user's program get it: plain, and with the stack. */
export function finishProgramMessage(message: string): string {
  const stack = getStack() || undefined;
  const configStack = leasedConfigStack(stack, readRunSettings().lease);
  return toEngineText(adviseThroughEngine(message, { stack, configStack }));
}

type Send = typeof sdkLog.info;

const sender =
  (severity: "debug" | "info" | "warn"): Send =>
  (message, ...more) =>
    sdkLog[severity](finishProgramMessage(message), ...more);

export const log = { debug: sender("debug"), info: sender("info"), warn: sender("warn") };

/** Ends the program with only this message, without a stack. */
export class RunError extends SdkRunError {
  constructor(message: string) {
    super(finishProgramMessage(message));
  }
}
