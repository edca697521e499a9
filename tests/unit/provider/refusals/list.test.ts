/** Each refusal of `up` is previewed, or list.txt says why no read can find it. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { previewed, readSources, unitsOf } from "./sources";
import type { Sources } from "./sources";

const SOURCES = readSources(join(__dirname, "../../../../provider"));
const LIST = readFileSync(join(__dirname, "list.txt"), "utf8");
const UNFORESEEN = ["race", "step", "command", "shared"];

function faultsOf(sources: Sources, list: string): string[] {
  const units = unitsOf(sources);
  const inPreview = previewed(units);
  const names = units.filter(({ id }) => inPreview.has(id)).map(({ id }) => id.split(" ")[1]);
  const rows = [...list.matchAll(/^([^#:\n]+): (.+)$/gm)];
  const listed = new Map(rows.map(([, id = "", words = ""]) => [id, words.split(" ")]));
  const onlyInUp = units.filter(({ id, refusals }) => refusals > 0 && !inPreview.has(id));
  return [
    ...onlyInUp.flatMap(({ id, refusals }) => {
      const count = listed.get(id)?.length ?? 0;
      return count === refusals ? [] : `${id}: has ${refusals} refusals, list.txt has ${count}`;
    }),
    ...[...listed].flatMap(([id, words]) =>
      onlyInUp.some((unit) => unit.id === id)
        ? words
            .filter((word) => !UNFORESEEN.includes(word) && !names.includes(word))
            .map((word) => `${id}: no preview calls ${word}`)
        : `${id}: is previewed or gone; remove it from list.txt`,
    ),
  ];
}

test("every refusal is previewed or classified", () => {
  expect(faultsOf(SOURCES, LIST)).toEqual([]);
});

describe("the check of the list", () => {
  const sources = new Map([
    ["scripts/a/apply.sh", '# fail here\ngrow() {\n  [ -e x ] || fail operation "no x"\n}\n'],
    ["resources/a/refusals.ts", "export function refuseX() { throw new ProviderError(); }"],
    [
      "resources/a/index.ts",
      `import { refuseX } from "./refusals";
      function late() { throw new ProviderError(); }
      export const a: Resource = { refuse: refuseX, converge() { late(); } };`,
    ],
  ]);

  test("finds new refusals in scripts and in converge", () => {
    expect(faultsOf(sources, "")).toEqual([
      "apply grow: has 1 refusals, list.txt has 0",
      "a/index late: has 1 refusals, list.txt has 0",
    ]);
    expect(faultsOf(sources, "apply grow: refuseX\na/index late: race")).toEqual([]);
  });

  test("finds a function that no preview calls, and a row that is outdated", () => {
    expect(faultsOf(sources, "apply grow: late\na/index late: race\napply gone: step")).toEqual([
      "apply grow: no preview calls late",
      "apply gone: is previewed or gone; remove it from list.txt",
    ]);
  });
});
