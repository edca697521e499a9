import { parseStoredVolumes } from "../../../../../src/backups/commands/cluster/archive";

const NONE = '{"items":[]}';

test.each([
  ["is empty", NONE, []],
  ["is absent, as in an older release", undefined, []],
  ["was not written, because kubectl has failed", "", undefined],
])("if the list of owed PVCs %s (%j), the volumes are %j", (_, owed, expected) => {
  const texts = new Map([["pki/pulumi-microvm-volumes.json", NONE]]);
  if (owed !== undefined) texts.set("pki/pulumi-microvm-owed.json", owed);
  expect(parseStoredVolumes(texts).volumes).toEqual(expected);
});
