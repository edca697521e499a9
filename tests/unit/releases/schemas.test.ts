/** The provider's schema and the site file's schema still have all that the last release had. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { checkout } from "../../../dev/lab/paths";
import { undescribed } from "../../../dev/lab/release/offers";
import { pulumiPackageSchema } from "../../../src/provider/protocol/schema";
import { breaksOf, releasesWith } from "../../releases";

const PROVIDER = "offers/provider-schema.json";
const SITE = "offers/site-schema.json";

/** What the last release had, and this one gives up. */
const GONE: string[] = [];

test.each(releasesWith(PROVIDER))("the provider's schema of %s", (_, recording) => {
  const released = recording.readJson(PROVIDER, z.looseObject({ version: z.string() }));
  expect(breaksOf(released, undescribed(pulumiPackageSchema(released.version)))).toEqual(GONE);
});

test.each(releasesWith(SITE))("the site keys of %s", (_, recording) => {
  const now = undescribed(readFileSync(join(checkout, "site.schema.json"), "utf8"));
  expect(breaksOf(recording.readJson(SITE, z.unknown()), now)).toEqual([]);
});

const released = { properties: { a: { enum: ["x", "y"] }, b: { default: 1 } }, required: ["a"] };
const { properties } = released;

test.each([
  [{ properties: { ...properties, a: {}, c: { minimum: 1 } } }, []],
  [{ properties: { a: properties.a } }, [".properties.b is gone"]],
  [{ properties, required: ["a", "b"] }, [".required: b is new"]],
  [{ properties: { ...properties, a: { enum: ["x"] } } }, ['.properties.a.enum: "y" is gone']],
  [{ properties: { ...properties, b: { default: 2 } } }, [".properties.b.default is now 2"]],
  [
    { properties: { ...properties, b: { default: 1, minimum: 1 } } },
    [".properties.b.minimum is now 1"],
  ],
])("the comparison of schemas: %j", (now, breaks) => {
  expect(breaksOf(released, now)).toEqual(breaks);
});
