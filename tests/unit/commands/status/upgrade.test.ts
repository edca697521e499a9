/** What an upgrade has yet to write is a note of `status`. Drift stays a fault. */
import { packageVersion } from "../../../../src/base/version";
import { COMPONENT_PREFIX } from "../../../../src/contract/components";
import type { ResourceType } from "../../../../src/contract/resources";
import { resourceToken } from "../../../../src/commands/pulumi/resources";
import type { ResourceStatus } from "../../../../src/commands/stack/stackObserver";
import { listStackFindings } from "../../../../src/commands/status/findings/list";
import { tabulateStack } from "../../../../src/commands/status/findings/observedStack";
import { isOfEarlierRelease, separateUpgrade } from "../../../../src/commands/status/upgrade";

function drifted(name: ResourceType, paths: string[], outputs = {}, observed = {}): ResourceStatus {
  const type = resourceToken(name);
  const inputs = { name: "var", vm: "kw1" };
  const resource = { urn: `urn:pulumi:prod::home::${type}::one`, type, id: "1", inputs, outputs };
  return { resource, observed, condition: "drifted", paths, reason: "", warnings: [] };
}

function judge(resource: ResourceStatus, hasBackups = true): string[] {
  const { found, pending } = separateUpgrade({ hosts: [], resources: [resource] }, hasBackups);
  const findings = listStackFindings({ ...tabulateStack(found), awaitsUpgrade: pending }, 0);
  return findings.map(({ severity }) => severity);
}

const FILES = drifted("Backups", ["changed", "outdatedVms"], { changed: [] }, { changed: ["a"] });

test("what only the new release wants is a note", () => {
  expect(judge(FILES)).toEqual(["note"]);
  expect(judge(drifted("Volume", ["identity"]))).toEqual(["note"]);
});

test("drift stays a fault, also on the same resource", () => {
  expect(judge(drifted("Volume", ["identity", "ownership"]))).toEqual(["fault", "note"]);
  expect(judge(drifted("Volume", ["identity"], { identity: "a" }))).toEqual(["fault", "note"]);
  expect(judge(drifted("Backups", ["pending"]))).toEqual(["fault", "note"]);
  expect(judge(FILES, false)).toEqual(["fault", "note"]);
});

test.each([
  [{}, true],
  [{ release: "0.9.0" }, true],
  [{ release: packageVersion() }, false],
  [{ release: "99.0.0" }, false],
])("a site with the outputs %j is of an earlier release: %s", (outputs, isEarlier) => {
  const site = { urn: "", type: `${COMPONENT_PREFIX}Site`, id: "", inputs: {}, outputs };
  expect(isOfEarlierRelease({ declared: [{ ...site, delete: false }] })).toBe(isEarlier);
});
