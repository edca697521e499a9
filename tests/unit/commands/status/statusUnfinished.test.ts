/** `status` compares the stack with its site file and its last run. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { parse } from "yaml";
import { packageVersion } from "../../../../src/base/version";
import { sha256 } from "../../../../src/base/hash";
import { StackHosts } from "../../../../src/commands/stack/stackHosts";
import { loadSiteWithWarnings, siteFileDigest } from "../../../../src/site/load";
import { convertToModule } from "../../../siteModules";
import { urnOf } from "../plan/eventLog";
import { place, run, useStandIns } from "../../cli/standIns";

useStandIns();

const FILE = place("stacks/prod.yaml");
const KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q";
const SITE = `flake: github:me/site
ssh: { operatorKeys: [${KEY}] }
network: { gateway: 192.0.2.1, nameservers: [192.0.2.1] }
hypervisors:
  hv1: { address: 192.0.2.11, ssh: { hostKey: ${KEY} }, nic: eno1, hostIp: 192.0.2.11/24 }
vms:
  web: { hypervisor: hv1, ip: 192.0.2.21, vcpu: 1, memory: 1GiB }
`;
const FINE = "Nothing is down or at risk.";

const resource = (kind: string, name: string, inputs: object) => {
  return { urn: urnOf(kind, name), type: `microvm:index:${kind}`, inputs };
};
const HOST = resource("Hypervisor", "hv1", { host: "hv1" });
const hardwareParts = { vcpu: "1", memory: "1024 MiB" };
const WEB = resource("MicroVm", "web", { host: "hv1", name: "web", hardwareParts });

/** The state after a run with the site file as it is now. The hosts have all that it has. */
function record(own: ReturnType<typeof resource>[], more: object = {}): void {
  const type = "pulumi:providers:microvm";
  const hosts = JSON.stringify({ hv1: { address: "192.0.2.11", user: "root", hostKey: KEY } });
  const provider = { urn: `urn:pulumi:prod::site::${type}::prod`, type, inputs: { hosts } };
  loadSiteWithWarnings(FILE);
  const outputs = { release: packageVersion(), siteDigest: siteFileDigest(FILE) };
  const site = { urn: "", type: "pulumi-microvm:components:Site", outputs };
  const deployment = { resources: [provider, site, ...own], ...more };
  writeFileSync(place("outputs"), JSON.stringify({ deployment }));
  const resources = own.map(({ urn, type: token }) => ({
    resource: {
      urn,
      type: token,
      id: "",
      inputs: token === WEB.type ? { name: "web", hardwareParts } : {},
      outputs: {},
    },
    observed: {},
    condition: "ok" as const,
    paths: [],
    reason: "",
    warnings: [],
  }));
  jest.spyOn(StackHosts.prototype, "observe").mockResolvedValue({ hosts: [], resources });
}

function history(...runs: string[]): void {
  const entries = runs.map((one) => {
    const [kind, result] = one.split(" ");
    return { kind, result, startTime: "2026-01-02T03:04:05.000Z" };
  });
  writeFileSync(place("history"), JSON.stringify(entries));
}

beforeEach(() => {
  mkdirSync(place("stacks"), { recursive: true });
  writeFileSync(place("Pulumi.yaml"), "name: site\n");
  writeFileSync(FILE, SITE);
  record([HOST, WEB]);
  history("update succeeded", "update failed");
});
afterEach(() => jest.restoreAllMocks());

async function expectFinding(finding: RegExp): Promise<void> {
  const { code, out } = await run("status");
  expect(out).toMatch(finding);
  expect([code, out.includes(FINE)]).toEqual([5, false]);
}

test("all is well after a run, also with a new comment, or without a site file", async () => {
  const fine = { code: 0, out: expect.stringContaining(FINE) };
  writeFileSync(FILE, `# A comment.\n${readFileSync(FILE, "utf8")}`);
  expect(await run("status")).toMatchObject(fine);
  rmSync(FILE);
  expect(await run("status")).toMatchObject(fine);
  expect(JSON.parse((await run("status", "--json")).out)).toMatchObject({ withoutSiteFile: true });
});

test("a left lock is a finding, whose remedy removes it before the up", async () => {
  const locks = place(".pulumi/locks/organization/site/prod");
  process.env["PULUMI_BACKEND_URL"] = `file://${place(".")}`;
  mkdirSync(locks, { recursive: true });
  writeFileSync(`${locks}/a.json`, '{"pid":7,"username":"me","hostname":"desk"}');
  await expectFinding(/pulumi .*cancel.*\n.* up\n.*me@desk \(pid 7\)/);
});

test("after a failed first up, it names the run and what is missing", async () => {
  record([HOST]);
  history("refresh succeeded", "update failed");
  await expectFinding(
    /The last up failed\. It began at 2026-01-02 03:04 UTC[^]*not created: VM web\n/,
  );
  const json: unknown = JSON.parse((await run("status", "--json")).out);
  expect(json).toMatchObject({ isFine: false, unfinished: { length: 2 } });
});

test("a killed run is a finding, and so is a history that cannot be read", async () => {
  writeFileSync(place("history"), "null");
  await expectFinding(/Not read: the last run[^]*Not checked: the last run/);
  record([HOST, WEB], { pending_operations: [{ type: "updating" }] });
  await expectFinding(/The last run has not ended/);
});

test.each([
  ["web:", "shop:", /not created: VM shop\n +Not in the site, but not removed: VM web\n/],
  ["1GiB", "2GiB", /With another size in the site: VM web/],
  ["vcpu: 1", "vcpu: 1, restart: now", /The site file has changed since the last up/],
  ["vcpu: 1", "vcpu: many", /Not read: the site file[^]*prod.yaml:7/],
])("the edit of %s to %s is a finding", async (from, to, finding) => {
  writeFileSync(FILE, SITE.replace(from, to));
  await expectFinding(finding);
});

test("the digest of 0.10 still counts, and a change to TypeScript is no edit", async () => {
  const state = readFileSync(place("outputs"), "utf8");
  const old = sha256(JSON.stringify(parse(SITE, { schema: "failsafe" })));
  writeFileSync(place("outputs"), state.replace(/(?<="siteDigest":")\w+/, old));
  expect((await run("status")).out).toContain(FINE);
  writeFileSync(place("outputs"), state);
  const file = convertToModule(FILE);
  const { out } = await run("status").finally(() => rmSync(file));
  expect(out).toContain(FINE);
});
