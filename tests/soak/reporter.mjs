/** Records the rows and the files that pass in a soak run, and prints each scenario at its end. */
import { entryOf, isRow, recordPassed } from "./record.mjs";

/** Jest itself reports only whole files, and a file of the lab can run for an hour. */
function printScenario(file, { status, fullName, duration, failureMessages }) {
  if (!file.path.includes("/tests/lab/") || status === "pending") return;
  const line = `${status} after ${Math.round(duration / 1000)} s: ${entryOf(file, fullName)}`;
  process.stderr.write(`${[line, ...failureMessages].join("\n")}\n`);
}

export default class {
  onTestCaseResult(file, result) {
    const { status, fullName } = result;
    printScenario(file, result);
    if (status === "passed" && isRow(fullName)) recordPassed(entryOf(file, fullName), 1);
  }

  onTestFileResult(file, { numFailingTests, testExecError, testResults }) {
    if (numFailingTests > 0 || testExecError) return;
    const passed = testResults.filter(({ status }) => status === "passed");
    recordPassed(entryOf(file), passed.filter(({ fullName }) => !isRow(fullName)).length);
  }
}
