/** ESLint's rule for what imports what. */
import { execFileSync } from "node:child_process";
import { checkout } from "../../../dev/lab/paths";

const ENTRY = "Import this through src/pvcs/clients/index.ts.";
const LAYER = "CONTRIBUTING.md says what imports what.";
const CORE = "src/observation/a.ts";

/** A file, its text, and the messages. */
const CASES: [string, string, string[]][] = [
  [CORE, 'import { a } from "../pvcs/clients";', []],
  [CORE, 'await import("../pvcs/clients/index.js");', []],
  [CORE, 'import { a } from "../pvcs/clients/location";', [ENTRY]],
  [CORE, 'import { a } from "../pvcs/clients/owed/index";', [ENTRY]],
  [CORE, 'import type { A } from "../pvcs/clients/location";', [ENTRY]],
  [CORE, 'export { a } from "../pvcs/clients/location";', [ENTRY]],
  [CORE, 'export * from "../pvcs/clients/location";', [ENTRY]],
  [CORE, 'await import("../pvcs/clients/location.js");', [ENTRY]],
  [CORE, 'type A = import("../pvcs/clients/location").A;', [ENTRY]],
  ["components/a.ts", 'import { a } from "../src/pvcs/clients/location";', [ENTRY]],
  ["src/commands/a.ts", 'import { a } from "../pvcs/commands/releasedVolumes";', []],
  ["src/backups/commands/a.ts", 'import { a } from "../../pvcs/clients/location";', []],
  [CORE, 'import { a } from "../pvcs/commands";', [LAYER]],
  ["src/pvcs/clients/index.ts", 'export { a } from "../provider/renames";', [LAYER]],
];

let messages: unknown[];
// One process for all cases, because ESLint takes seconds to load. The rule needs no types.
beforeAll(() => {
  const program = `
    const eslint = new (require("eslint").ESLint)({
      ruleFilter: ({ ruleId }) => ruleId === "own/layers",
      overrideConfig: { languageOptions: { parserOptions: { project: false } } },
    });
    const lint = async ([filePath, text]) =>
      (await eslint.lintText(text, { filePath }))[0].messages.map(({ message }) => message);
    Promise.all(JSON.parse(process.argv[1]).map(lint))
      .then((all) => console.log(JSON.stringify(all)));`;
  const args = ["-e", program, JSON.stringify(CASES)];
  messages = JSON.parse(execFileSync(process.execPath, args, { cwd: checkout, encoding: "utf8" }));
});

test.each(CASES.map(([file, text, expected], index) => ({ file, text, expected, index })))(
  "$file: $text",
  ({ expected, index }) => {
    expect(messages[index]).toEqual(expected);
  },
);
