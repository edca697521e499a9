/** What a terminal of 80 columns shows of long lines, and what a user copies from it. */
import fc from "fast-check";
import { fillTargetMarks } from "../../../../src/base/advice";
import { wrapForTerminal } from "../../../../src/commands/terminal/wrap";
import { ownCommand, pulumiCommand, withoutCommandMarks } from "../../../../src/contract/commands";

/** The terminal continues a long line in the next row. */
const rowsOf = (text: string): string[] =>
  text.split("\n").flatMap((line) => line.match(/.{1,80}/g) ?? "");
const wordsOf = (text: string): string[] => text.split(/\s+/).filter(Boolean);
const PROSE = "the volume of the worker is not where the last run has left it";

test("prose breaks between words, below its own indentation", () => {
  const rows = rowsOf(wrapForTerminal(`  1. ${PROSE} and ${PROSE}`, 80));
  expect(rows.map((row) => row.trimEnd()).join("\n")).toBe(
    "  1. the volume of the worker is not where the last run has left it and the\n" +
      "     volume of the worker is not where the last run has left it",
  );
});

test("a command that fits a row moves there whole", () => {
  const command = "npx pulumi-microvm --stack=prod purge kw1";
  const marked = fillTargetMarks(ownCommand("purge kw1"), { stack: "prod" });
  expect(wrapForTerminal(`  ${PROSE}. Then run ${marked}`, 80)).toBe(
    `  ${PROSE}. Then run\n  ${command}`,
  );
});

test.each([
  ownCommand("pvc restore shop/data shop/uploads shop/database --snapshot 5f1c2b0a --partial"),
  pulumiCommand("state delete", "'urn:pulumi:prod::site::a b'"),
])("nothing is put into a marked command, wherever it begins: %s", (command) => {
  const whole = withoutCommandMarks(command);
  expect(wrapForTerminal(`    ${command}`, 80)).toBe(`    ${whole}`);
  for (let length = 1; length < PROSE.length; length++) {
    const shown = wrapForTerminal(`  ${PROSE.slice(0, length)}: ${command}`, 80);
    expect(shown).toContain(whole);
    expect(rowsOf(shown).join("\n")).toContain(whole.slice(0, 78));
  }
});

test.each([
  `kubectl --patch '{"spec": {"claimRef": null}, "a": "b: kubectl c"}' ${PROSE}`,
  "wipefs --all /var/lib/microvms/kw1/osd.img /var/lib/microvms/kw2/osd.img && blkid -p osd.img",
  "export PULUMI_CONFIG_PASSPHRASE_FILE=/home/alice/.config/pulumi-microvm/passphrase",
  `# ${PROSE}, and ${PROSE}`,
])("the command of another program stays one line with the same words: %s", (command) => {
  const shown = wrapForTerminal(`    ${command}`, 80);
  expect(shown).not.toContain("\n");
  expect(wordsOf(rowsOf(shown).join("\n"))).toEqual(wordsOf(command));
  for (const quoted of command.match(/'.*'/g) ?? []) expect(shown).toContain(quoted);
});

test("no word is broken, lost or joined, whatever the line", () => {
  const word = fc.oneof(
    fc.stringMatching(/^[a-z]{1,30}[.,:]?$/),
    fc.constantFrom("program", "--all", "/var/lib", "&&", "host's"),
  );
  fc.assert(
    fc.property(fc.nat(8), fc.array(word, { size: "medium" }), (indent, words) => {
      const shown = wrapForTerminal(" ".repeat(indent) + words.join(" "), 80);
      expect(wordsOf(shown)).toEqual(words);
      expect(wordsOf(rowsOf(shown).join("\n"))).toEqual(words);
    }),
  );
});

test("colors take no room, and a question keeps its last space", () => {
  const colored = `\u001b[31m${"a".repeat(39)}\u001b[39m ${"b".repeat(40)}`;
  expect(wrapForTerminal(colored, 80)).toBe(colored);
  expect(wrapForTerminal(`${PROSE} and ${PROSE}? [y/N] `, 80)).toMatch(/^.{80} {2}\w.*\[y\/N\] $/);
});

test("JSON, and all that goes to a file or a pipe, stays as it is", () => {
  const json = JSON.stringify({ warning: `${PROSE} and ${PROSE}` }, null, 2);
  expect(wrapForTerminal(json, 80)).toBe(json);
  expect(wrapForTerminal(PROSE.repeat(3), undefined)).toBe(PROSE.repeat(3));
});
