/** Records the rows and the files that pass in a soak run, and prints each scenario at its end. */
import { entryOf, isRow, recordPassed } from "./record.mjs";

/** Jest itself reports only whole files, and a file of the lab can run for an hour. */
function printScenario(path, { status, fullName, duration, failureMessages }) {
  if (!path.includes("/tests/lab/") || status === "pending") return;
  const line = `${status} after ${Math.round(duration / 1000)} s: ${entryOf(path, fullName)}`;
  process.stderr.write(`${[line, ...failureMessages].join("\n")}\n`);
}

export default class {
  onTestCaseResult({ path }, result) {
    const { status, fullName } = result;
    printScenario(path, result);
    if (status === "passed" && isRow(fullName)) recordPassed(entryOf(path, fullName), 1);
  }

  onTestFileResult({ path }, { numFailingTests, testExecError, testResults }) {
    if (numFailingTests > 0 || testExecError) return;
    const passed = testResults.filter(({ status }) => status === "passed");
    recordPassed(entryOf(path), passed.filter(({ fullName }) => !isRow(fullName)).length);
  }
}
