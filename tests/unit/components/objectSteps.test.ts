/** The steps of the plugin `kubernetes` follow from the state before and after them. */
import { listObjectDeletions, listObjectSteps } from "../../../components/objectSteps";
import { noteResource } from "../../../components/sdk/declared";
import { COMPONENT_PREFIX } from "../../../src/contract/components";

const PVC = "kubernetes:core/v1:PersistentVolumeClaim";
const urnOf = (name: string, type = PVC): string => `urn:pulumi:prod::site::${type}::${name}`;
const place = { name: "data", namespace: "shop" };
const stored = { metadata: { ...place, uid: "1", resourceVersion: "7" }, spec: { size: 1 } };
const before = new Map([[urnOf("data"), stored]]);

test.each([
  ["data", stored, []],
  ["data", { ...stored, metadata: { ...place, uid: "1" }, status: { phase: "Bound" } }, []],
  ["renamed", stored, []],
  ["data", { ...stored, spec: { size: 2 } }, ["update"]],
  ["data", { ...stored, metadata: { ...place, uid: "2" } }, ["replace"]],
  ["other", { metadata: { name: "other", uid: "2" } }, ["delete"]],
])("a state that then has %s with %j shows the steps %j", (name, outputs, ops) => {
  const steps = ops.map((op) => ({ op, urn: urnOf("data"), inputs: { metadata: place } }));
  expect(listObjectSteps(before, new Map([[urnOf(name), outputs]]))).toEqual(steps);
});

test("the engine will delete only the user's objects that the program lacks", () => {
  noteResource(PVC, "kept");
  const ours = urnOf("flux", `${COMPONENT_PREFIX}GitOps$kubernetes:core/v1:Namespace`);
  const objects = new Map([urnOf("kept"), urnOf("gone"), ours].map((urn) => [urn, stored]));
  expect(listObjectDeletions(objects).map(({ urn }) => urn)).toEqual([urnOf("gone")]);
});
