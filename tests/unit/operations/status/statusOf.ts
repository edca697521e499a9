/** What `status` makes of observations. */
import { listStackFindings } from "../../../../operations/status/findings/list";
import { NOTHING_OBSERVED } from "../../../../operations/status/findings/observedStack";
import type { ObservedStack } from "../../../../operations/status/findings/observedStack";
import { toStatusJson } from "../../../../operations/status/json";
import { statusText } from "../../../../operations/status/text";
import { makeStdioTerminal } from "../../../../operations/terminal/terminal";
import type { Terminal } from "../../../../operations/terminal/terminal";
import { withoutCommandMarks } from "../../../../contract/commands";

/** The JSON, and the `text` for a terminal of this width. */
export function statusOf(observed: Partial<ObservedStack>, columns = 200, showsOwnership = false) {
  const stack = { ...NOTHING_OBSERVED, ...observed };
  const findings = listStackFindings(stack, Date.now());
  const screen = { columns, rows: 24, write: () => undefined };
  const terminal: Terminal = { ...makeStdioTerminal(), screen, paint: (_, text) => text };
  const text = withoutCommandMarks(statusText(stack, findings, terminal, showsOwnership));
  return { ...toStatusJson(stack, findings), text };
}
