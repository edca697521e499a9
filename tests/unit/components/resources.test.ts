/** Compares the resource classes of the program with the schema of the provider. */
import { z } from "zod";
import { pulumiPackageSchema } from "../../../src/provider/protocol/schema";
import { parseSite } from "../../siteFiles";
import { registerAll } from "./registrations";

const KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q";
/** A site that sets everything that becomes an input. */
const YAML = `
flake: path:/flake
hypervisors:
  hv1:
    address: 192.0.2.11
    ssh: { hostKey: ${KEY} }
    nic: eno1
    hostIp: 192.0.2.11/24
    system: { rebootPolicy: ifRequired }
    renamedFrom: hv0
cluster:
  name: production
  k0sVersion: "1.36"
  caFingerprint: ${Array.from({ length: 32 }, () => "AB").join(":")}
vms:
  kw1:
    hypervisor: hv1
    role: controller
    hostName: kw0
    vcpu: 1
    memory: 1GiB
    memoryTarget: 512MiB
    ip: 192.0.2.31
    mac: "02:00:00:00:00:31"
    renamedFrom: kw0
    volumes: { var: { size: 1GiB, mountPoint: /var } }
`;

const named = z.record(z.string(), z.unknown());
const resourceSpec = z.object({
  inputProperties: named,
  requiredInputs: z.array(z.string()),
  properties: named,
});
const schema = z
  .object({
    provider: z.object({ inputProperties: named }),
    resources: z.record(z.string(), resourceSpec),
  })
  .parse(JSON.parse(pulumiPackageSchema("0.0.0")));

const TOKENS = Object.keys(schema.resources);
/** Registered for a site with add-ons in the cluster, or with a bucket. */
const ADD_ONS = [
  "Backups",
  "SiteBackup",
  "FirstBackups",
  "ClusterApi",
  "GitSeed",
  "FluxControllers",
  "FluxHandOver",
  "FluxWatch",
  "LoadBalancer",
  "Seed",
].map((type) => `microvm:index:${type}`);
const OTHERS = TOKENS.filter((token) => !ADD_ONS.includes(token));

/** Token -> the inputs of its resources in the site above. */
let inputs = new Map<string, string[]>();

beforeAll(async () => {
  const { requests } = await registerAll(parseSite(YAML, "/site.yaml"));
  inputs = new Map(
    requests.map((one) => [one.getType(), Object.keys(one.getObject()?.toJavaScript() ?? {})]),
  );
});

test("a site registers every resource of the schema, and no other resource of the package", () => {
  const tokens = [...inputs.keys()].filter((token) => token.startsWith("microvm:"));
  expect(tokens.sort()).toEqual(OTHERS.sort());
});

test.each(OTHERS)("%s gets each required input and only inputs of the schema", (token) => {
  const passed = inputs.get(token) ?? [];
  const spec = schema.resources[token];
  expect(Object.keys(spec?.inputProperties ?? {})).toEqual(expect.arrayContaining(passed));
  expect(passed).toEqual(expect.arrayContaining(spec?.requiredInputs ?? []));
});

test("each input of the schema is passed to the provider, and no other", () => {
  const passed = (inputs.get("pulumi:providers:microvm") ?? []).filter((key) => key !== "version");
  // Only a site with a bucket has these: backups.test.ts.
  passed.push("backupRepository", "backupCredentials");
  expect(passed.sort()).toEqual(Object.keys(schema.provider.inputProperties).sort());
});
