/** The output of `npm test`: its progress in tenths, and the files that fail, in full. */
import { relative } from "node:path";

const PARTS = 10;

const say = (text) => process.stdout.write(`${text}\n`);

export default class {
  #files = 0;
  #parts = 0;

  onRunStart({ numTotalTestSuites }) {
    say(`tests: running ${numTotalTestSuites} files`);
  }

  onTestFileResult({ path }, { failureMessage, console: logs = [] }, sums) {
    if (failureMessage) {
      say(`FAIL ${relative(process.cwd(), path)}`);
      for (const { message } of logs) say(message);
      say(failureMessage);
    }
    this.#files += 1;
    const parts = Math.floor((PARTS * this.#files) / sums.numTotalTestSuites);
    if (parts === this.#parts) return;
    this.#parts = parts;
    const seconds = Math.round((Date.now() - sums.startTime) / 1000);
    say(`tests: ${this.#files} of ${sums.numTotalTestSuites} files, ${seconds} s`);
  }
}
