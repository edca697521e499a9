/** The expressions of postBuild, and their patterns. */
import { globMatcher } from "../../../src/gitops/tree/glob";
import { substituteVars } from "../../../src/gitops/tree/substitute";
import { REFUSED, RESULTS, VARIABLES } from "../../fixtures/substitutions";

const variables = new Map(Object.entries(VARIABLES));
const resultOf = (text: string): string => substituteVars(text, (name) => variables.get(name));

test.each(RESULTS)("%s", (text, result) => {
  expect(resultOf(text)).toBe(result);
});

test.each(REFUSED)("%s is refused, and stays text when it is escaped", (text, reason) => {
  expect(() => resultOf(text)).toThrow(reason);
  expect(resultOf(text.replaceAll("${", () => "$${"))).toBe(text);
});

test("an error of syntax quotes nothing, because the text can be a password", () => {
  expect(() => resultOf("${hunter/hunter")).toThrow(/^(?!.*hunter)missing slash/);
});

test("a pattern with many stars ends", () => {
  const matches = globMatcher(`${"*k".repeat(50)}*w`);
  expect(["k".repeat(200), `${"k".repeat(200)}w`].map(matches)).toEqual([false, true]);
});
