/** What a resource declares secret is secret on every path, and the schema says so. */
import { z } from "zod";
import { InitFailed, PartialFailure } from "../../../../src/base/errors";
import { withPulumiLifecycle } from "../../../../src/provider/lifecycle/lifecycle";
import { RESOURCES_BY_TOKEN } from "../../../../src/provider/resources";
import type { ResourceDefinition } from "../../../../src/provider/lifecycle/resource";
import {
  pulumiPackageSchema,
  pulumiResourceSchema,
} from "../../../../src/provider/protocol/schema";
import { SecretValue, UNKNOWN_VALUE } from "../../../../src/base/wire";
import type { WireValue, WireMap } from "../../../../src/base/wire";
import { contextOf } from "../context";

const inputs = z.object({ host: z.string(), size: z.number() });
const outputs = z.object({ kubeconfig: z.string().describe("For kubectl."), live: z.number() });
type State = z.infer<typeof outputs>;

let failure: "none" | "read" | "partial" | "left" = "none";
const found: State = { kubeconfig: "hunter2", live: 1 };
const cluster: ResourceDefinition<z.infer<typeof inputs>, State> = {
  type: "Cluster",
  description: "",
  inputs,
  outputs,
  secretOutputs: ["kubeconfig"],
  timeoutSeconds: 1,
  immutable: {},
  mirrored: [],
  id: ({ host }) => host,
  drift: (_wanted, { kubeconfig }) => (kubeconfig === "hunter2" ? [] : ["kubeconfig"]),
  predict: (_inputs, state) => ({
    kubeconfig: state?.kubeconfig ?? UNKNOWN_VALUE,
    live: UNKNOWN_VALUE,
  }),
  observe: () =>
    failure === "read" ? Promise.reject(new Error("unreachable")) : Promise.resolve(found),
  converge: () => {
    if (failure === "partial") throw new PartialFailure(found, new Error("half"));
    if (failure === "left") throw new Error("half");
    return Promise.resolve(found);
  },
  owned: () => true,
  remove: () => Promise.resolve(),
  find: () => Promise.resolve({ inputs: { host: "h", size: 1 }, state: found }),
};
const bound = withPulumiLifecycle(cluster);
const context = contextOf("urn:pulumi:s::p::microvm:index:Cluster::c");
const news: WireMap = { host: "h", size: 1 };
/** The state as an older version recorded it, to which the output was not secret. */
const open: WireMap = { ...news, ...found };
const secret = new SecretValue("hunter2");

/** The properties that the engine receives with an error. */
async function propertiesOf(failed: Promise<unknown>): Promise<WireMap> {
  const error: unknown = await failed.catch((one: unknown) => one);
  if (!(error instanceof InitFailed)) throw new Error("did not fail");
  return error.properties;
}

beforeEach(() => {
  failure = "none";
});

describe("a secret output is marked", () => {
  test("when it is created, read, imported and updated", async () => {
    const before = { state: open, inputs: news };
    const answers = [
      (await bound.create(context, news, false)).properties,
      (await bound.read(context, "h", news, open))?.properties,
      (await bound.read(context, "h", {}, {}))?.properties,
      await bound.update(context, before, news, false),
    ];
    for (const properties of answers) expect(properties).toMatchObject({ kubeconfig: secret });
  });

  test("in a preview, whether known or unknown", async () => {
    const before = { state: open, inputs: news };
    expect(await bound.update(context, before, news, true)).toMatchObject({ kubeconfig: secret });
    const unknown = { host: "h", size: UNKNOWN_VALUE };
    for (const properties of [
      (await bound.create(context, unknown, true)).properties,
      await bound.update(context, before, unknown, true),
    ]) {
      expect(properties["kubeconfig"]).toEqual(new SecretValue(UNKNOWN_VALUE));
    }
  });

  test("beside an error", async () => {
    failure = "read";
    const refreshed = bound.read(context, "h", news, open);
    expect(await propertiesOf(refreshed)).toMatchObject({ kubeconfig: secret });
    for (failure of ["partial", "left"] as const) {
      const before = { state: open, inputs: news };
      for (const failed of [
        bound.create(context, news, false),
        bound.update(context, before, news, false),
      ]) {
        expect(await propertiesOf(failed)).toMatchObject({ kubeconfig: secret });
      }
    }
  });

  test("if its host is in maintenance", async () => {
    const resting = contextOf(context.urn, {}, true);
    const read = await bound.read(resting, "h", news, open);
    const updated = await bound.update(resting, { state: open, inputs: news }, news, false);
    for (const properties of [read?.properties, updated]) {
      expect(properties).toMatchObject({ kubeconfig: secret });
    }
  });

  test("once", async () => {
    const read = await bound.read(contextOf(context.urn, {}, true), "h", news, {
      ...open,
      kubeconfig: secret,
    });
    expect(read?.properties["kubeconfig"]).toEqual(secret);
  });
});

test("a diff names a secret output without its value", () => {
  const diff = bound.diff({ ...open, kubeconfig: new SecretValue("other") }, news, news, []);
  expect([...diff]).toEqual([["kubeconfig", { inputDiff: false, kind: "update" }]]);
});

test.each<[string, string, WireValue]>([
  ["Seed", "login", { username: "ops", password: "hunter2" }],
  ["GitSeed", "password", "hunter2"],
])("Check and the schema mark the secret input of a %s: %s", (type, name, value) => {
  const resource = RESOURCES_BY_TOKEN.get(`microvm:index:${type}`);
  if (resource === undefined) throw new Error(`there is no resource ${type}`);
  const checked = (stated: WireValue): WireValue | undefined =>
    resource.check({ [name]: stated }, undefined).inputs[name];
  expect(checked(value)).toEqual(new SecretValue(value));
  expect(checked(new SecretValue(value))).toEqual(new SecretValue(value));
  expect(checked(UNKNOWN_VALUE)).toEqual(new SecretValue(UNKNOWN_VALUE));
  const properties = { [name]: { secret: true } };
  expect(pulumiResourceSchema(resource).spec).toMatchObject({
    inputProperties: properties,
    properties,
  });
});

test("an imported secret input is marked", async () => {
  const sized: typeof cluster = { ...cluster, secretInputs: ["size"] };
  const imported = await withPulumiLifecycle(sized).read(context, "h", {}, {});
  expect(imported?.inputs).toEqual({ host: "h", size: new SecretValue(1) });
  expect(imported?.properties["size"]).toEqual(new SecretValue(1));
});

test("the schema marks a secret output", () => {
  expect(pulumiResourceSchema(bound).spec).toMatchObject({
    properties: { kubeconfig: { type: "string", description: "For kubectl.", secret: true } },
  });
  expect(pulumiPackageSchema("1.0.0")).toContain('"secret":true');
});

test("no message of Check contains the value of an input", () => {
  for (const resource of RESOURCES_BY_TOKEN.values()) {
    for (const wrong of ["hunter2 \n", 4711.5, ["hunter2"], { hunter2: "hunter2" }, true]) {
      const names = Object.keys(resource.inputs.shape);
      const { faults } = resource.check(
        Object.fromEntries(names.map((name) => [name, new SecretValue(wrong)])),
        undefined,
      );
      const reasons = faults.map(({ reason }) => reason).join("\n");
      expect(faults.length).toBeGreaterThan(0);
      expect(reasons).not.toMatch(/hunter2|4711/);
    }
  }
});
