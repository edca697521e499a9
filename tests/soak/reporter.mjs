/** Records the rows and the files that pass in a soak run. */
import { entryOf, isRow, recordPassed } from "./record.mjs";

export default class {
  onTestCaseResult({ path }, { status, fullName }) {
    if (status === "passed" && isRow(fullName)) recordPassed(entryOf(path, fullName), 1);
  }

  onTestFileResult({ path }, { numFailingTests, testExecError, testResults }) {
    if (numFailingTests > 0 || testExecError) return;
    const passed = testResults.filter(({ status }) => status === "passed");
    recordPassed(entryOf(path), passed.filter(({ fullName }) => !isRow(fullName)).length);
  }
}
