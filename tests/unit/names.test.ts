/** Names that the program and the provider must spell the same way. */
import type { RegisterResourceRequest } from "@pulumi/pulumi/proto/resource_pb";
import { HOST_CHECK_NAMES, defaultImagePath } from "../../src/contract/names";
import { CHECK } from "../../src/provider/resources/hypervisor/checks";
import { hypervisorResource } from "../../src/provider/resources/hypervisor";
import { volumeResource } from "../../src/provider/resources/volume";
import { plainLabModel } from "../siteFiles";
import { registerAll } from "./components/registrations";

const lab = plainLabModel();
const KIND = "microvm:index:Volume";

/** The imported volumes of the lab. Those with the name `var` have this image. */
async function imported(image: (vm: string) => string): Promise<RegisterResourceRequest[]> {
  const vms = lab.vms.map((vm) => ({
    ...vm,
    import: true,
    volumes: vm.volumes.map((one) => ({ ...one, image: image(vm.name) })),
  }));
  const { requests } = await registerAll({ ...lab, vms });
  return requests.filter((one) => one.getType() === KIND);
}

test.each([
  ["the default", (vm: string) => defaultImagePath(vm, "var")],
  ["elsewhere", (vm: string) => `/srv/disks/${vm}-var.img`],
  ["of another name", (vm: string) => defaultImagePath(vm, "x")],
])("the program imports a volume with the provider's id, if the image is %s", async (_, image) => {
  const requests = await imported(image);
  expect(requests.length).toBeGreaterThan(0);
  for (const request of requests) {
    const inputs = volumeResource.inputs.parse({
      ...request.getObject()?.toJavaScript(),
      machineId: "0".repeat(32),
    });
    expect(request.getImportid()).toBe(volumeResource.id(inputs));
  }
});

test("the site and the provider have the same checks in the same order", () => {
  expect(Object.keys(CHECK)).toEqual([...HOST_CHECK_NAMES]);
  for (const { checks } of lab.hypervisors)
    expect(Object.keys(checks)).toEqual([...HOST_CHECK_NAMES]);
  const { checks } = hypervisorResource.inputs.parse({ host: "hv1", bridge: "br0", nic: "eno1" });
  expect(Object.keys(checks)).toEqual([...HOST_CHECK_NAMES]);
});
