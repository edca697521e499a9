/** Jest's environment in a soak run. It skips the rows that have passed already. */
import TestEnvironment from "../environment.mjs";
import { entryOf, passedEntries } from "./record.mjs";

/** The titles of the test and of its blocks, as Jest's reports join them. */
function fullName({ name, parent }) {
  return parent.parent === undefined ? name : `${fullName(parent)} ${name}`;
}

export default class extends TestEnvironment {
  #passed = passedEntries();
  #file;

  constructor(config, context) {
    super(config, context);
    this.#file = { path: context.testPath, context: { config: config.projectConfig } };
  }

  handleTestEvent({ name, test }) {
    if (name === "test_start" && this.#passed.has(entryOf(this.#file, fullName(test)))) {
      test.mode = "skip";
    }
  }
}
