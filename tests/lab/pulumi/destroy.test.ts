/**
 * A plain `pulumi destroy` of protected data refuses before any provider has deleted anything.
 * Needs the engine, and no host. tests/grpc/destroyGuard.test.ts has the kinds of losses.
 */
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stringify } from "yaml";
import { checkout } from "../../../dev/lab/paths";
import { WITHOUT_PASSPHRASE } from "../../../dev/lab/standIns/keyService";
import { volume as ANY_VOLUME } from "../../grpc/inputs";
import { HOST_KEY } from "../../k0s/machines";
import { failing, lab, ok } from "../lab";
import type { Ended } from "../lab";
import { WITHOUT_PROC } from "./withoutProc";

const project = mkdtempSync(join(tmpdir(), "pulumi-microvm-destroy-"));
/** The deletion of the user's own resource removes it. */
const USERS_FILE = join(project, "data");
const ADDRESS = "198.18.0.11";

function pulumi(settings: string[], ...words: string[]): Promise<Ended> {
  const env = ["env", "-C", project, `PULUMI_BACKEND_URL=file://${project}`, ...settings];
  return lab(["exec", ...env, "pulumi", ...words, "--stack=prod", "--non-interactive"]);
}

function writeSite(protect: boolean): void {
  const data = { size: "64MiB", mountPoint: "/data", onDelete: "delete", protect };
  const db = { hypervisor: "hv1", vcpu: 1, memory: "1GiB", ip: "198.18.0.21", volumes: { data } };
  const hv1 = { address: ADDRESS, hostIp: `${ADDRESS}/24`, nic: "eno1" };
  const site = {
    flake: "path:/flake",
    ssh: { operatorKeys: [HOST_KEY] },
    network: { gateway: "198.18.0.1" },
    hypervisors: { hv1: { ...hv1, ssh: { hostKey: HOST_KEY } } },
    vms: { db },
  };
  writeFileSync(join(project, "stacks/prod.yaml"), stringify(site));
}

function recorded(type: string, inputs: object, provider?: { urn: string; id: string }) {
  const urn = `urn:pulumi:prod::site::${type}::main`;
  const reference = provider && { provider: `${provider.urn}::${provider.id}` };
  return { urn, type, id: "id", custom: true, inputs, outputs: inputs, ...reference };
}

/** A volume on a host in maintenance, and a resource that the engine deletes before it. */
function listResources(): object[] {
  const hv1 = { address: ADDRESS, user: "root", hostKey: HOST_KEY, maintenance: true };
  const ours = recorded("pulumi:providers:microvm", { hosts: JSON.stringify({ hv1 }) });
  const other = recorded("pulumi:providers:command", {});
  const image = "/var/lib/microvms/db/data.img";
  const inputs = { ...ANY_VOLUME, vm: "db", name: "data", image, onDelete: "delete" };
  const volume = recorded("microvm:index:Volume", inputs, ours);
  const own = recorded("command:local:Command", { delete: `rm '${USERS_FILE}'` }, other);
  return [ours, other, volume, { ...own, dependencies: [volume.urn] }];
}

beforeAll(async () => {
  mkdirSync(join(project, "stacks"));
  writeSite(true);
  writeFileSync(USERS_FILE, "");
  const plugins = { providers: [{ name: "microvm", path: join(checkout, "provider") }] };
  const settings = { name: "site", runtime: "nodejs", plugins, options: { refresh: "always" } };
  writeFileSync(join(project, "Pulumi.yaml"), stringify(settings));
  const state = { version: 3, deployment: { resources: listResources() } };
  writeFileSync(join(project, "state.json"), JSON.stringify(state));
  await ok(pulumi([], "stack", "init", WITHOUT_PASSPHRASE));
  await ok(pulumi([], "stack", "import", "--file=state.json"));
});
afterAll(() => rmSync(project, { recursive: true }));

const AT_ONCE = ["--yes", "--skip-preview"];

test.each([
  ["with /proc", [], [...AT_ONCE, "--continue-on-error"]],
  ["without /proc", [WITHOUT_PROC], AT_ONCE],
  ["in the preview, without /proc", [WITHOUT_PROC], ["--preview-only"]],
])("it refuses %s, and the user's own resource stays", async (_, settings, flags) => {
  const text = await failing(pulumi(settings, "destroy", ...flags));
  expect(text).toMatch(/protects db.data [^]*remove protect/);
  expect(existsSync(USERS_FILE)).toBe(true);
});

test("another command passes, whatever its message says", async () => {
  await ok(pulumi([WITHOUT_PROC], "refresh", ...AT_ONCE, "--message", "before we destroy it"));
});

test("without protect, the user's own resource goes before the volume", async () => {
  writeSite(false);
  expect(await failing(pulumi([WITHOUT_PROC], "destroy", ...AT_ONCE))).toMatch(/maintenance/);
  expect(existsSync(USERS_FILE)).toBe(false);
});
