/** A plain `pulumi destroy` runs no program, so the provider itself reads what the site keeps. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stringify } from "yaml";
import type { WireMap } from "../../base/wire";
import { HOST_KEY } from "../k0s/machines";
import { ProviderProcess, failure } from "./providerProcess";
import { urnOf } from "./stacksOnHost";

const project = mkdtempSync(join(tmpdir(), "pulumi-microvm-destroy-"));
beforeAll(() => {
  mkdirSync(join(project, "stacks"));
  writeFileSync(join(project, "Pulumi.yaml"), "name: site\n");
});
afterAll(() => rmSync(project, { recursive: true }));

const ADDRESS = "198.18.0.11";

function siteWith(ofVolume: object, ofVm: object = {}, ofSite: object = {}): string {
  const volumes = { data: { size: "64MiB", mountPoint: "/data", onDelete: "delete", ...ofVolume } };
  const db = { hypervisor: "hv1", vcpu: 1, memory: "1GiB", ip: "198.18.0.21", volumes, ...ofVm };
  const hv1 = { address: ADDRESS, hostIp: `${ADDRESS}/24`, nic: "eno1" };
  return stringify({
    flake: "path:/flake",
    ssh: { operatorKeys: [HOST_KEY] },
    network: { gateway: "198.18.0.1" },
    hypervisors: { hv1: { ...hv1, ssh: { hostKey: HOST_KEY } } },
    vms: { db },
    ...ofSite,
  });
}

const IMAGE = "/var/lib/microvms/db/data.img";
const RECORDED: Record<string, WireMap> = {
  Volume: { host: "hv1", vm: "db", name: "data", image: IMAGE, onDelete: "delete" },
  Hypervisor: { host: "hv1", erase: { spared: [] } },
};

/** The host is in maintenance, so a deletion that passes the guard ends there. */
const PASSED = /maintenance/;
const ERASE = { onDestroy: "erase" };

test.each([
  ["Volume", siteWith({ protect: true }), /protects db.data .*\n.*remove protect/],
  ["Volume", siteWith({}, { protect: true }), /protects db.data/],
  ["Volume", siteWith({ onDelete: "retain" }), /onDelete: delete for db.data, but its site keeps/],
  ["Volume", "vms: [", /no data is deleted until it can be read: .*lab.yaml/],
  ["Volume", siteWith({}), PASSED],
  ["Hypervisor", siteWith({}), /onDestroy: erase, but its site keeps/],
  ["Hypervisor", siteWith({}, { protect: true }, ERASE), /protects, .* the data of db/],
  ["Hypervisor", siteWith({}, {}, ERASE), PASSED],
])("the deletion of a %s follows the site (%#)", async (type, site, says) => {
  writeFileSync(join(project, "stacks/lab.yaml"), site);
  const provider = await ProviderProcess.start({}, undefined, project);
  try {
    provider.urn = (one) => urnOf("lab", one);
    const hv1 = { address: ADDRESS, user: "root", hostKey: HOST_KEY, maintenance: true };
    await provider.configure({ hosts: JSON.stringify({ hv1 }) });
    const { message } = await failure(provider.remove(type, "id", RECORDED[type] ?? {}));
    expect(message).toMatch(says);
  } finally {
    await provider.stop();
  }
});
