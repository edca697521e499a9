/** The check of the provider's configuration, for a site with roles and without `cluster`. */
import { parseProviderConfig } from "../../../../src/base/parseConfig";
import { providerArgs } from "../../../../components/siteInputs";
import {
  checkProviderConfig,
  diffProviderConfig,
} from "../../../../src/provider/protocol/configuration";
import type { WireMap } from "../../../../src/base/wire";
import { parseSite } from "../../../siteFiles";
import { SITE } from "../../site/cluster/cases";

const ROLES_ALONE = SITE.replace(/cluster:\n(?: {2}.*\n)+/, "");
const PLAIN = ROLES_ALONE.replaceAll(/ {4}role: .*\n/g, "");

function check(site: string, olds?: WireMap) {
  const { hosts, cluster } = providerArgs({ model: parseSite(site, "x.yaml") });
  if (typeof hosts !== "string") throw new Error("hosts is not JSON");
  return checkProviderConfig({ hosts, ...(typeof cluster === "string" && { cluster }) }, olds);
}

test("a stack without a cluster accepts roles, and its configuration does not change", () => {
  const before = check(PLAIN).inputs;
  for (const olds of [undefined, before]) {
    const { inputs, faults } = check(ROLES_ALONE, olds);
    expect(faults).toEqual([]);
    expect(diffProviderConfig(before, inputs)).toEqual(diffProviderConfig(before, before));
    expect(parseProviderConfig(inputs).cluster).toBeUndefined();
  }
});

test("a stack with a cluster refuses roles without it, and both remedies work", () => {
  const before = check(SITE).inputs;
  const { faults } = check(ROLES_ALONE, before);
  expect(faults.map(({ property }) => property)).toEqual(["cluster"]);
  expect(faults[0]?.reason).toMatch(/cluster production, which would be removed/);
  expect(check(SITE, before).faults).toEqual([]);
  expect(check(PLAIN, before).faults).toEqual([]);
});
