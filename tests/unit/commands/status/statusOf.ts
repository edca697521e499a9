/** What `status` makes of observations. */
import { asRead } from "../../../../src/base/reading";
import type { Reading, UnreadPart } from "../../../../src/base/reading";
import type { AppsStatus } from "../../../../src/observation/apps";
import { listStackFindings } from "../../../../src/commands/status/findings/list";
import { NOTHING_OBSERVED } from "../../../../src/commands/status/findings/observedStack";
import type { ObservedStack } from "../../../../src/commands/status/findings/observedStack";
import { toStatusJson } from "../../../../src/commands/status/json";
import { statusText } from "../../../../src/commands/status/text";
import { makeStdioTerminal } from "../../../../src/commands/terminal/terminal";
import type { Terminal } from "../../../../src/commands/terminal/terminal";
import { withoutCommandMarks } from "../../../../src/contract/commands";

export type AppValues = {
  [Key in keyof AppsStatus]?: AppsStatus[Key] extends Reading<infer Value> ? Value : never;
};

/** The apps of a cluster in which each read has succeeded. */
export const appsWith = (values: AppValues = {}): AppsStatus => ({
  stalls: asRead(values.stalls ?? []),
  unready: asRead(values.unready ?? []),
  pvcs: asRead(values.pvcs ?? []),
  terminatingPvcs: asRead(values.terminatingPvcs ?? []),
  terminating: [],
  backups: asRead(values.backups),
  dailyCheck: asRead(values.dailyCheck),
  excludedPvcs: asRead(values.excludedPvcs ?? []),
  mendedMembers: asRead(values.mendedMembers ?? []),
  owed: asRead(values.owed ?? []),
  lostVolumes: asRead(values.lostVolumes ?? []),
  strayDirectories: asRead(values.strayDirectories ?? []),
  gaps: [],
});

export const failedRead = (part: string, reason: string): UnreadPart => ({
  isRead: false,
  part,
  reason,
});

/** The JSON, and the `text` for a terminal of this width. */
export function statusOf(observed: Partial<ObservedStack>, columns = 200, showsOwnership = false) {
  const stack = { ...NOTHING_OBSERVED, ...observed };
  const findings = listStackFindings(stack, Date.now());
  const screen = { columns, rows: 24, write: () => undefined };
  const terminal: Terminal = { ...makeStdioTerminal(), screen, paint: (_, text) => text };
  const text = withoutCommandMarks(statusText(stack, findings, terminal, showsOwnership));
  return { ...toStatusJson(stack, findings), text };
}
