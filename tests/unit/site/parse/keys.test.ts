/** One declaration of a key gives its check, its default, and its name and type in the model. */
import { z } from "zod";
import { checkSiteSchema } from "../../../../src/site/parse/checkSchema";
import { durationKey, flag, key, read, section, sizeKey } from "../../../../src/site/parse/keys";
import { checkRequiredKeys, draftToModel } from "../../../../src/site/parse/value";

const KEYS = {
  name: key(z.string(), "A name.").required(),
  cache: sizeKey("A size."),
  timeout: durationKey("2m", "A duration."),
  fast: flag(true),
  cores: key(z.int(), "A number.").requiredByRule(),
  notes: key(z.record(z.string(), z.string()), "A map."),
};
const SCHEMA = section({ own: section(KEYS).optional(), base: section(KEYS).optional() });

function draftOf(own: object, base: object = {}) {
  const { file, issues } = checkSiteSchema(SCHEMA, { own, base }, []);
  if (file === undefined) throw new Error("the value is not a map");
  const draft = read(KEYS, file.at("own"), file.at("base"));
  const faults = [...issues, ...checkRequiredKeys(draft)];
  return { draft, faults: faults.map(({ path, code }) => `${path.join(".")} ${code}`) };
}

test("the model has own values, then inherited ones, then defaults, each with its unit", () => {
  const { draft, faults } = draftOf({ name: "a", cores: 1 }, { name: "b", cache: "1GiB" });
  const model: { cacheMiB?: number; timeoutSeconds: number } = draftToModel({
    ...draft,
    origin: 1,
  });
  expect(faults).toEqual([]);
  expect(model).toStrictEqual({
    name: "a",
    cacheMiB: 1024,
    timeoutSeconds: 120,
    fast: true,
    cores: 1,
  });
});

test("a map of the user keeps keys that have a meaning in a draft", () => {
  const notes = { origin: "a", statedAt: "b" };
  expect(draftToModel(draftOf({ name: "a", cores: 1, notes }).draft).notes).toEqual(notes);
});

test("a faulty value has one issue, and no inherited value or default replaces it", () => {
  const { draft, faults } = draftOf({ name: 1, fast: "no" }, { name: "b" });
  expect(faults).toEqual(["own.name wrong-type", "own.fast wrong-type"]);
  expect([draft.name.value, draft.fast.value]).toEqual([undefined, undefined]);
});

test("a missing key is an issue, and never reaches the model", () => {
  expect(draftOf({}).faults).toEqual(["base.name missing"]);
  expect(() => draftToModel(draftOf({ name: "a" }).draft)).toThrow("own.cores has no value");
});
