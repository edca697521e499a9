/** A plain `pulumi destroy` runs no program, so the provider itself reads what the site keeps. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stringify } from "yaml";
import type { WireMap } from "../../src/base/wire";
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

const CASES: [type: string, site: string, says: RegExp][] = [
  ["Volume", siteWith({ protect: true }), /protects db.data .*\n.*remove protect/],
  ["Volume", siteWith({}, { protect: true }), /protects db.data/],
  ["Volume", siteWith({ onDelete: "retain" }), /onDelete: delete for db.data, but its site keeps/],
  ["Volume", "vms: [", /no data is deleted until it can be read: .*lab.yaml/],
  ["Volume", siteWith({}), PASSED],
  ["Hypervisor", siteWith({}), /onDestroy: erase, but its site keeps/],
  ["Hypervisor", siteWith({}, { protect: true }, ERASE), /protects, .* the data of db/],
  ["Hypervisor", siteWith({}, {}, ERASE), PASSED],
];

const hv1 = { address: ADDRESS, user: "root", hostKey: HOST_KEY, maintenance: true };
const CONFIG = { hosts: JSON.stringify({ hv1 }) };

let provider: ProviderProcess;
afterEach(() => provider.stop());

/** The provider reads the site once, so each run has a process of its own. */
async function startRun(site: string): Promise<void> {
  writeFileSync(join(project, "stacks/lab.yaml"), site);
  provider = await ProviderProcess.start({}, undefined, project);
  provider.urn = (one) => urnOf("lab", one);
  await provider.configure(CONFIG);
}

async function refusalOf(type: string, inputs: WireMap): Promise<string> {
  return (await failure(provider.remove(type, "id", inputs))).message;
}

test.each(CASES)("the deletion of a %s follows the site (%#)", async (type, site, says) => {
  await startRun(site);
  expect(await refusalOf(type, RECORDED[type] ?? {})).toMatch(says);
});

test.each(CASES)("after the refresh of a %s, so does the first deletion (%#)", async (...given) => {
  const [type, site, says] = given;
  await startRun(site);
  await provider.read(type, "id", RECORDED[type] ?? {}, {}).catch(() => undefined);
  expect(await refusalOf("MicroVm", { host: "hv1", name: "db" })).toMatch(says);
});
