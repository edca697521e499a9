/** YAML as Kubernetes' Go libraries read it. */
import fc from "fast-check";
import {
  YamlError,
  parseGoYaml,
  parseGoYamlDocuments,
  printGoYaml,
} from "../../../src/gitops/tree/goYaml";
import { goScalar } from "../../../src/site/parse/goScalars";

test.each([
  ["yes", true],
  ["On", true],
  ["n", false],
  ["", null],
  ["~", null],
  ["text", "text"],
  ["0", 0],
  ["-17", -17],
  ["+17", 17],
  ["0777", 511],
  ["0o17", 15],
  ["089", 89],
  ["0x1F", 31],
  ["0b101", 5],
  ["1_000", 1000],
  ["1.50", 1.5],
  ["1e3", 1000],
  [".5", 0.5],
  ["1.2.3", "1.2.3"],
  ["v1", "v1"],
  ["2026-11-27", "2026-11-27"],
  ["12:30:45", "12:30:45"],
  ["10Gi", "10Gi"],
  ["-", "-"],
])("the plain scalar %j is %j", (text, expected) => {
  expect(goScalar(text)).toBe(expected);
});

test("quoted scalars and blocks are text", () => {
  const text = "a: \"yes\"\nb: '12'\nc: |\n  12\nd: !!str 12\ne: 12\n";
  expect(parseGoYaml(text)).toEqual({ a: "yes", b: "12", c: "12\n", d: "12", e: 12 });
});

test("anchors, merge keys, keys that are not text, and duplicate keys", () => {
  const text = "a: &a { x: 1, z: 2 }\nb: { <<: *a, z: 3 }\nc: *a\n1: one\ntrue: t\nd: 1\nd: 2\n";
  expect(parseGoYaml(text)).toEqual({
    a: { x: 1, z: 2 },
    b: { x: 1, z: 3 },
    c: { x: 1, z: 2 },
    "1": "one",
    true: "t",
    d: 2,
  });
});

test("what is printed is read again as it was, and variables have no quotes", () => {
  const value = { a: "${A}", b: ["12", 12, "0o17", "yes", true, null], c: { d: "x\ny: 1\n" } };
  expect(parseGoYaml(printGoYaml(value))).toEqual(value);
  expect(printGoYaml(value)).toMatch(/^a: \$\{A\}\n/);
  fc.assert(
    fc.property(fc.string(), (text) => {
      expect(parseGoYaml(printGoYaml({ text }))).toEqual({ text });
    }),
  );
});

test("several documents, and what is not YAML", () => {
  expect(parseGoYamlDocuments("---\na: 1\n---\n---\nb: 2\n")).toEqual([{ a: 1 }, null, { b: 2 }]);
  expect(() => parseGoYaml("a: [1\n")).toThrow(YamlError);
  // The text can be a decrypted secret.
  expect(() => parseGoYaml("a: 1\nb: >hunter2")).toThrow(
    /^invalid YAML: unexpected token at line 2$/,
  );
});
