/** What the site file and the state protect. */
import { findDeleteProtection, protectsVolume } from "../../../src/site/protection";
import { parseSite, plainLabSite } from "../../siteFiles";

function protectionWith(changes: Record<string, unknown>) {
  const site = plainLabSite();
  for (const [path, value] of Object.entries(changes)) {
    site.setIn(["vms", "kw2", ...path.split(".")], site.createNode(value));
  }
  return findDeleteProtection(parseSite(site.toString(), "lab.yaml").vms);
}

test("an ordinary site protects nothing", () => {
  expect(protectionWith({})).toEqual({
    resources: [],
    vms: [],
    volumes: [],
    images: [],
    spared: [],
  });
});

test("a VM is also protected under the name that the hosts still know", () => {
  const protection = protectionWith({ protect: true, renamedFrom: "old", hostName: "old" });
  expect(protection).toMatchObject({ vms: ["kw2", "old"], spared: ["kw2", "old"] });
  expect(protectsVolume(protection, "kw2.var", "/var/lib/microvms/kw2/var.img")).toBe(true);
});

test("a volume protects its image under any name, and spares its VM", () => {
  const image = "/var/lib/microvms/kw2/former.img";
  const data = { size: "8MiB", mountPoint: "/data", image, protect: true };
  const protection = protectionWith({ volumes: { data } });
  expect(protection).toMatchObject({ vms: [], volumes: ["kw2.data"], spared: ["kw2"] });
  expect(protectsVolume(protection, "kw2.former", image)).toBe(true);
});

test("the state counts without the site", () => {
  const resource = (type: string, inputs: object, protect = false) => {
    return { urn: type, type: `microvm:index:${type}`, inputs, protect };
  };
  const protection = findDeleteProtection(
    [],
    [
      resource("Hypervisor", { erase: { spared: ["a"] } }),
      resource("MicroVm", { name: "b", shareSources: ["/var/lib/microvms/c/./etc/ssh"] }),
      resource("K0sNode", { name: "d", imported: true }),
      resource("Volume", {}, true),
    ],
  );
  expect(protection.spared.sort()).toEqual(["a", "c", "d"]);
  expect(protection.resources).toEqual(["Volume"]);
});
