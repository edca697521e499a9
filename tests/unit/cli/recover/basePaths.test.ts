/** A new cluster finds surviving volumes also outside the default directory of OpenEBS. */
import { listVolumeBasePaths } from "../../../../cli/recover/basePaths";

function storageClass(config: string) {
  const object = { metadata: { annotations: { "cas.openebs.io/config": config } } };
  return { kind: "StorageClass", read: () => Promise.resolve({ object }) };
}

test("the paths come from the values of a seed and from the classes of the tree", async () => {
  const provisioner = { localpv: { basePath: "/srv/claims" }, hostpathClass: { basePath: "" } };
  const values = JSON.stringify({ "localpv-provisioner": provisioner });
  const classes = [
    storageClass("- { name: StorageType, value: hostpath }\n- { name: BasePath, value: /fast }"),
    storageClass("no list"),
  ];
  const paths = await listVolumeBasePaths([values], classes);
  expect(paths).toEqual(["/srv/claims", "/fast"]);
});
