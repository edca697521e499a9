/** The SDK's log and its RunError, for any text. All messages of the program pass through here. */
import { RunError as SdkRunError } from "@pulumi/pulumi/errors";
import * as sdkLog from "@pulumi/pulumi/log";
import { getStack } from "@pulumi/pulumi/metadata";
import { withTarget } from "../../base/advice";
import { engineText } from "../../base/printable";

const shown = (message: string): string =>
  engineText(withTarget(message, { stack: getStack() || undefined }));

type Send = typeof sdkLog.info;

const sender =
  (severity: "debug" | "info" | "warn"): Send =>
  (message, ...more) =>
    sdkLog[severity](shown(message), ...more);

export const log = { debug: sender("debug"), info: sender("info"), warn: sender("warn") };

/** Ends the program with only this message, without a stack. */
export class RunError extends SdkRunError {
  constructor(message: string) {
    super(shown(message));
  }
}
