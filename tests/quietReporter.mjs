/** The output of `npm test`: its progress every 10 s, and the files that fail, in full. */
import { relative } from "node:path";
import { clearInterval, setInterval } from "node:timers";

const INTERVAL_MS = 10_000;

const say = (text) => process.stdout.write(`${text}\n`);

export default class {
  #files = 0;
  #tests = 0;
  #timer;

  onRunStart({ numTotalTestSuites: total, startTime }) {
    say(`tests: running ${total} files, the longest first`);
    this.#timer = setInterval(() => {
      const seconds = Math.round((Date.now() - startTime) / 1000);
      say(`tests: ${this.#files} of ${total} files, ${this.#tests} tests, ${seconds} s`);
    }, INTERVAL_MS).unref();
  }

  onTestCaseResult() {
    this.#tests += 1;
  }

  onTestFileResult({ path }, { failureMessage, console: logs = [] }) {
    this.#files += 1;
    if (!failureMessage) return;
    say(`FAIL ${relative(process.cwd(), path)}`);
    for (const { message } of logs) say(message);
    say(failureMessage);
  }

  onRunComplete() {
    clearInterval(this.#timer);
  }
}
