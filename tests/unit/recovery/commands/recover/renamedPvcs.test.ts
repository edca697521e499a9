/** The backups of a renamed PVC go to its present name. */
import { RENAMED_FROM } from "../../../../../src/pvcs/contract/renames";
import { followRenamedPvcs } from "../../../../../src/recovery/commands/recover/renamedPvcs";

const MONDAY = { id: "monday" };
const TUESDAY = { id: "tuesday" };

function stated(apiVersion: string, kind: string, title: string, former?: string) {
  const [name, namespace = ""] = title.split("/").reverse();
  const annotations = former === undefined ? {} : { [RENAMED_FROM]: former };
  const object = { apiVersion, kind, metadata: { namespace, name, annotations } };
  const group = apiVersion.includes("/") ? apiVersion.split("/")[0] : "";
  return { apiVersion, group, kind, namespace, name, read: () => Promise.resolve({ object }) };
}

const STORE = stated("v1", "Namespace", "store", "shop");
const follow = async (backups: object, objects: object[], known: string[] = []) =>
  Object.fromEntries(
    await followRenamedPvcs(new Map(Object.entries(backups)), objects, { stated: [], known }),
  );

test.each([
  ["store/db", [STORE]],
  ["store/pg", [STORE, stated("v1", "PersistentVolumeClaim", "store/pg", "db")]],
  ["far/db", [stated("helm.toolkit.fluxcd.io/v2", "HelmRelease", "far/db", "shop/db")]],
  ["shop/db", [STORE, stated("v1", "Namespace", "shop")]],
])("without a backup since the rename, %s gets those of shop/db", async (claim, objects) => {
  expect(await follow({ "shop/db": [MONDAY] }, objects)).toEqual({ [claim]: [MONDAY] });
});

test("the former name is left out, unless the cluster still has it", async () => {
  const backups = { "shop/db": [MONDAY], "store/db": [MONDAY, TUESDAY] };
  expect(await follow(backups, [STORE])).toEqual({ "store/db": [MONDAY, TUESDAY] });
  expect(await follow(backups, [STORE], ["shop/db"])).toEqual(backups);
});
