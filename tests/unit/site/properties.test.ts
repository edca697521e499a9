/** Properties of the loader. MODEL_SEED selects other texts. */
import * as fc from "fast-check";
import { parseDocument, stringify, visit } from "yaml";
import { decodeUtfText } from "../../../src/base/utfText";
import { parseSite } from "../../siteFiles";
import { SOAK } from "../../selection";
import { SITE, issuesOf } from "./cases";
import { anyText } from "../../anyText";

const RUNS = { numRuns: Number(process.env["MODEL_RUNS"] ?? (SOAK ? 300 : 50)) };

/** `issuesOf` throws each exception that is not a SiteError. */
function expectModelOrPositions(text: string): void {
  const lines = text.split(/\r|\n/).length;
  for (const { position, what, remedy } of issuesOf(text)) {
    expect(position?.line).toBeGreaterThanOrEqual(1);
    expect(position?.line).toBeLessThanOrEqual(lines);
    expect(position?.column).toBeGreaterThanOrEqual(1);
    expect([what, remedy]).not.toContain("");
  }
}

const SYNTAX = [
  ...Array.from("[]{}:,-?|>#'\"%@`!&*~ \t\n\r\0\u00A0\u200B\uFEFF“\uD800"),
  ...["&a ", "*a", "<<: ", "<<: *a", "? ", ": ", "- ", "\n---\n", "\n...\n", "%YAML 1.1\n---\n"],
  ...["!!binary ", "!!set ", "!!omap ", "!!timestamp ", "!!int ", "null", ".inf", "1e999"],
  ...["__proto__", "constructor", "x-a: ", '"\\ud800"', '"\\0"', "<<<<<<< a\n"],
];
const piece = fc.oneof(fc.constantFrom(...SYNTAX), fc.string({ maxLength: 4 }));
const pieces = fc.array(piece, { maxLength: 12 }).map((all) => all.join(""));

test("any text or bytes give a model or errors with positions", () => {
  const bytes = fc.uint8Array().map((all) => decodeUtfText(Buffer.from(all)));
  const text = fc.oneof(pieces, bytes, anyText());
  fc.assert(fc.property(text, expectModelOrPositions), RUNS);
});

test("so does a site with any edits", () => {
  const edits = fc.array(fc.tuple(fc.nat(SITE.length), fc.nat(20), piece), { maxLength: 4 });
  const edited = edits.map((all) =>
    all.reduce((text, [at, cut, more]) => text.slice(0, at) + more + text.slice(at + cut), SITE),
  );
  fc.assert(fc.property(edited, expectModelOrPositions), RUNS);
});

test("so does a site with any value in the place of another", () => {
  const value = fc.oneof(fc.jsonValue({ maxDepth: 2 }), pieces);
  const property = fc.property(fc.nat(SITE.split(":").length), value, (nth, other) => {
    const document = parseDocument(SITE);
    let count = 0;
    visit(document, {
      Pair(_, pair) {
        if (count++ === nth) pair.value = document.createNode(other);
      },
    });
    expectModelOrPositions(document.toString());
  });
  fc.assert(property, RUNS);
});

test("the style of the YAML does not change the model", () => {
  const value: unknown = parseDocument(SITE).toJS();
  const style = fc.record({
    indent: fc.integer({ min: 1, max: 4 }),
    lineWidth: fc.integer({ min: 60, max: 120 }),
    collectionStyle: fc.constantFrom("block", "flow"),
    defaultStringType: fc.constantFrom("PLAIN", "QUOTE_DOUBLE", "QUOTE_SINGLE", "BLOCK_FOLDED"),
    defaultKeyType: fc.constantFrom("PLAIN", "QUOTE_DOUBLE"),
  });
  const model = parseSite(SITE, "x.yaml");
  const property = fc.property(style, fc.constantFrom("\n", "\r\n", "\r"), (options, end) => {
    expect(parseSite(stringify(value, options).replaceAll("\n", end), "x.yaml")).toEqual(model);
  });
  fc.assert(property, { numRuns: 30 });
});
