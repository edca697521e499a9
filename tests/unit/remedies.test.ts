/** Checks that tests/remedies/list.ts is complete, and that its tests exist. */
import { read } from "../documents";
import { remedies, sections } from "../remedies/find";
import { PROCEDURES, REMEDIES } from "../remedies/list";

/** Calls that expect an empty preview. */
const EMPTY_PREVIEW =
  /\b(followRemedy|followProcedure|expectNoChanges|expectUpgraded)\b|changes: \[\]/;
/** What stands before the title of a test. */
const TITLE = /(?:\b(?:test|soakTest)(?:\.each\(.*\))?|^ *\]\))\(\s*["`]/m;

describe("remedies", () => {
  const found = remedies();
  const listed = Object.keys(REMEDIES);

  test("each one is listed", () => {
    expect(found.filter(({ text }) => !listed.some((words) => text.includes(words)))).toEqual([]);
  });

  test("each listed one exists", () => {
    expect(listed.filter((words) => !found.some(({ text }) => text.includes(words)))).toEqual([]);
  });
});

describe("procedures", () => {
  const found = sections();

  test("each one is listed", () => {
    expect(found.filter(({ name, hasSteps }) => hasSteps && !(name in PROCEDURES))).toEqual([]);
  });

  test("each listed one exists", () => {
    expect(found.map(({ name }) => name)).toEqual(expect.arrayContaining(Object.keys(PROCEDURES)));
  });
});

test("each listed test exists, and expects an empty preview", () => {
  const entries = Object.values({ ...REMEDIES, ...PROCEDURES });
  const faulty = entries.filter((entry) => {
    if (!("test" in entry)) return false;
    const tests = read(`tests/${entry.file}`).split(TITLE);
    return !EMPTY_PREVIEW.test(tests.find((text) => text.startsWith(entry.test)) ?? "");
  });
  expect(faulty).toEqual([]);
});
