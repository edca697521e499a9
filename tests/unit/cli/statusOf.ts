/** What `status` makes of observations. */
import { listStackFindings } from "../../../cli/findings/list";
import { NOTHING_OBSERVED } from "../../../cli/findings/observedStack";
import type { ObservedStack } from "../../../cli/findings/observedStack";
import { toStatusJson } from "../../../cli/report/status";
import { statusText } from "../../../cli/report/statusText";
import { makeStdioTerminal } from "../../../cli/terminal";
import type { Terminal } from "../../../cli/terminal";
import { withoutCommandMarks } from "../../../contract/commands";

/** The JSON, and the `text` for a terminal of this width. */
export function statusOf(observed: Partial<ObservedStack>, columns = 200, showsOwnership = false) {
  const stack = { ...NOTHING_OBSERVED, ...observed };
  const findings = listStackFindings(stack, Date.now());
  const screen = { columns, rows: 24, write: () => undefined };
  const terminal: Terminal = { ...makeStdioTerminal(), screen, paint: (_, text) => text };
  const text = withoutCommandMarks(statusText(stack, findings, terminal, showsOwnership));
  return { ...toStatusJson(stack, findings), text };
}
