/** A host that several stacks share: their claims, and what preview and `up` refuse. */
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { totalmem } from "node:os";
import { errorText } from "../../src/base/errors";
import { makeOwnershipRecord } from "../../src/base/ownership";
import { sharedTenancyName } from "../../src/provider/resources/hypervisor/hostRecords";
import type { WireValue, WireMap } from "../../src/base/wire";
import { DOCS } from "../../src/contract/manual";
import type { Sandbox } from "../scripts/sandbox";
import { hypervisor } from "./inputs";
import { failure } from "./providerProcess";
import type { ProviderProcess } from "./providerProcess";
import { CHECKS, StacksOnHost, urnOf } from "./stacksOnHost";

let stacks: StacksOnHost;
let box: Sandbox;
let lab: ProviderProcess;
let prod: ProviderProcess;

beforeEach(async () => {
  stacks = await StacksOnHost.start();
  ({ box } = stacks);
  lab = await stacks.provider("lab");
  prod = await stacks.provider("prod");
});
afterEach(() => stacks.stop());

const vm = (name: string, more: WireMap = {}): WireValue => ({ name, memoryMiB: 64, ...more });

interface Given {
  wants?: WireValue[];
  cluster?: string;
  shared?: boolean;
  /** `serviceAddresses` and `virtualIp`. */
  addresses?: WireMap;
  /** The required checks. The others are off. */
  required?: string[];
}

async function inputsOf(provider: ProviderProcess, given: Given = {}): Promise<WireMap> {
  const { wants = [], cluster, shared = true, required = [] } = given;
  const mode = (check: string): string => (required.includes(check) ? "require" : "off");
  const checks = Object.fromEntries(CHECKS.map((check) => [check, mode(check)]));
  const { inputs, failures } = await provider.check("Hypervisor", {
    ...hypervisor,
    checks,
    shared,
    wants,
    ...given.addresses,
    ...(cluster !== undefined && { cluster }),
  });
  expect(failures).toEqual([]);
  return inputs;
}

/** The first `up`. */
async function create(provider: ProviderProcess, given: Given = {}): Promise<WireMap> {
  await stacks.newRun(provider);
  return (await provider.create("Hypervisor", await inputsOf(provider, given))).properties;
}

async function update(
  provider: ProviderProcess,
  state: WireMap,
  given: Given = {},
): Promise<WireMap> {
  await stacks.newRun(provider);
  return provider.update("Hypervisor", "hv1", state, await inputsOf(provider, given));
}

/** Expects that preview and `up` both refuse and change nothing. */
async function refused(provider: ProviderProcess, given: Given, state?: WireMap): Promise<string> {
  const before = { claims: claims(), journal: box.journal() };
  const messages: string[] = [];
  const inputs = await inputsOf(provider, given);
  for (const preview of [true, false]) {
    await stacks.newRun(provider);
    const run =
      state === undefined
        ? provider.create("Hypervisor", inputs, preview)
        : provider.update("Hypervisor", "hv1", state, inputs, 0, { preview });
    const failed = await failure(run);
    const message = failed.initFailed?.reasons.join() ?? failed.message;
    // Other programs of this machine use its disk too.
    messages.push(message.replace(/room for \d+ MiB/, "room for N MiB"));
  }
  expect(messages[1]).toBe(messages[0]);
  expect({ claims: claims(), journal: box.journal() }).toEqual(before);
  return messages[0] ?? "";
}

const claims = (): string[] =>
  existsSync(box.path("state/hosts"))
    ? readdirSync(box.path("state/hosts"))
        .sort()
        .map((file) => readFileSync(box.path("state/hosts", file), "utf8"))
    : [];

test("two stacks have a claim each; a removal leaves the other's alone", async () => {
  const first = await create(lab, { wants: [vm("kc1")] });
  expect(first).toMatchObject({ ownership: "owned" });
  await create(prod, { wants: [vm("kc2")] });
  expect(claims()).toHaveLength(2);
  await stacks.newRun(lab);
  const inputs = await inputsOf(lab, { wants: [vm("kc1")] });
  expect((await lab.read("Hypervisor", "hv1", inputs, first)).properties).toEqual(first);
  expect(await lab.diff("Hypervisor", first, inputs, inputs)).toMatchObject({ some: false });
  const journal = box.journal();
  expect(await update(lab, first, { wants: [vm("kc1")] })).toEqual(first);
  expect(box.journal()).toEqual(journal);

  await stacks.newRun(lab);
  await lab.remove("Hypervisor", "hv1", inputs);
  expect(claims()).toEqual([expect.stringContaining("urn:pulumi:prod::")]);
});

test.each<[string, WireMap, WireMap, string]>([
  ["name", { name: "kc2" }, {}, "VM kc2: its name is used by VM kc2"],
  ["address", { ip: "198.18.0.21" }, { ip: "198.18.0.21" }, "VM kc1: its address 198.18.0.21"],
  ["MAC", { mac: "02:00:00:00:00:0A" }, { mac: "02:00:00:00:00:0a" }, "VM kc1: its MAC 02:"],
  ["vsock CID", { vsockCid: 7 }, { vsockCid: 7 }, "VM kc1: its vsock CID 7 is used by VM kc2"],
  [
    "image",
    { volumes: [{ image: "/data/a.img", sizeMiB: 1 }] },
    { volumes: [{ image: "/data/a.img", sizeMiB: 2 }] },
    "VM kc1: image /data/a.img is used by VM kc2",
  ],
])("the same %s in two stacks is refused", async (_, own, theirs, words) => {
  await create(prod, { wants: [vm("kc2", theirs)] });
  const message = await refused(lab, { wants: [vm("kc1", own)] });
  expect(message).toContain(words);
  expect(message).toContain("VM kc2 of stack prod of project site");
});

describe("a range for Services", () => {
  const at = (number: number): string => `198.18.0.${number}`;
  const range = (...numbers: number[]) => ({ addresses: { serviceAddresses: numbers.map(at) } });
  const RANGE = "cluster.loadBalancer.range";

  test("is refused where another stack has a VM, its virtual IP or its range", async () => {
    const addresses = { ...range(203, 204, 205).addresses, virtualIp: at(201) };
    await create(prod, { wants: [vm("kc2", { ip: at(200) })], addresses });
    const message = await refused(lab, range(200, 201, 202, 203, 204));
    expect(message.match(/(?<=- ).*(?= of stack prod )/g)).toEqual([
      `${RANGE}: 198.18.0.203-198.18.0.204 is used by ${RANGE}`,
      `${RANGE}: 198.18.0.201 is used by cluster.api.virtualIp`,
      `${RANGE}: 198.18.0.200 is used by VM kc2`,
    ]);
    expect(await create(lab, range(202))).toMatchObject({ ownership: "owned" });
  });

  test("keeps the VMs and the virtual IP of another stack out, until it shrinks", async () => {
    const state = await create(prod, range(200, 201, 202));
    const given = { wants: [vm("kc1", { ip: at(200) })], addresses: { virtualIp: at(201) } };
    const message = await refused(lab, given);
    expect(message).toContain(`VM kc1: 198.18.0.200 is used by ${RANGE} of stack prod`);
    expect(message).toContain(`virtualIp: 198.18.0.201 is used by ${RANGE} of stack prod`);
    await update(prod, state, range(202));
    expect(await create(lab, given)).toMatchObject({ ownership: "owned" });
  });

  test("is written once, and a site without it has the claim of older releases", async () => {
    const state = await create(lab);
    const plain = claims();
    const claimed = await update(lab, state, range(200));
    expect(claims()).toEqual([expect.stringContaining('"serviceAddresses":["198.18.0.200"]')]);
    const journal = box.journal();
    expect(await update(lab, claimed, range(200))).toEqual(claimed);
    expect(box.journal()).toEqual(journal);

    const virtual = { addresses: { virtualIp: at(20) } };
    const recorded = await update(lab, claimed, virtual);
    expect(claims()).toEqual(plain);
    const older = await inputsOf(lab);
    const newer = await inputsOf(lab, virtual);
    expect(await lab.diff("Hypervisor", state, older, newer)).toMatchObject({ some: false });
    const moved = await inputsOf(lab, { addresses: { virtualIp: at(19) } });
    expect(await lab.diff("Hypervisor", recorded, newer, moved)).toMatchObject({ some: true });
  });
});

test("the same name of a cluster in two stacks is refused", async () => {
  const state = await create(prod);
  await create(lab, { cluster: "production" });
  const refusal = "cluster production: its name is used by stack lab of project site";
  expect(await refused(prod, { cluster: "production" }, state)).toContain(refusal);
  expect(await update(prod, state, { cluster: "staging" })).toMatchObject({ ownership: "owned" });
  expect(claims().join()).toContain('"cluster":"staging"');
});

test("the same name of a cluster from an older version only causes a warning", async () => {
  const state = await create(prod);
  const urn = urnOf("prod", "Hypervisor");
  const older = makeOwnershipRecord(urn, { shared: true, wants: [], leaving: [] });
  box.write(`state/hosts/${sharedTenancyName(urn)}.json`, `${older}\n`);
  await create(lab, { cluster: "production" });
  const claimed = await update(prod, state, { cluster: "production" });
  expect(claims().filter((text) => text.includes('"cluster":"production"'))).toHaveLength(2);
  expect(await update(prod, claimed, { cluster: "production" })).toEqual(claimed);
  await prod.logged("cluster production: its name is used by stack lab of project site");

  // After `pulumi stack rename`, docs/import.md removes the claim.
  rmSync(box.path(`state/hosts/${sharedTenancyName(urn)}.json`));
  await stacks.newRun(prod);
  const oldInputs = await inputsOf(prod, { cluster: "production" });
  expect(await prod.update("Hypervisor", "hv1", claimed, oldInputs, 0, { oldInputs })).toEqual(
    claimed,
  );
});

test("memory that other stacks claim is not available to this one", async () => {
  const most = Math.ceil((totalmem() / 1024 ** 2) * 0.7);
  const wants = (name: string): Given => ({
    wants: [vm(name, { memoryMiB: most })],
    required: ["memory"],
  });
  const state = await create(prod, wants("kc2"));
  const message = await refused(lab, wants("kc1"));
  expect(message).toContain(
    `memory: the VMs need ${2 * most} MiB of memory ` +
      `(${most} for this stack; ${most} for stack prod of project site: kc2 ${most}), the host has`,
  );
  await update(prod, state, { wants: [vm("kc2")] });
  expect(await create(lab, wants("kc1"))).toMatchObject({ verdicts: { memory: "ok" } });
});

test("a stopped cluster frees its memory when it is off, and needs it at its start", async () => {
  const memoryMiB = Math.ceil((totalmem() / 1024 ** 2) * 0.7);
  const wants = (name: string, more = {}): Given => ({
    wants: [vm(name, { memoryMiB, ...more })],
    required: ["memory"],
  });
  const stopped = wants("kc2", { freesMemory: true });
  box.fill({ "microvms/kc2": "directory 700", "microvms/kc2/current": "-> /nix/store/runner" });
  mkdirSync(box.path("state/autostart"), { recursive: true });
  writeFileSync(box.path("state/autostart/kc2"), "");
  const state = await create(prod, stopped);
  expect(await refused(lab, wants("kc1"))).toContain(`kc2 ${memoryMiB}`);
  rmSync(box.path("state/autostart/kc2"));
  expect(await refused(lab, wants("kc2"))).toContain("its name is used");
  await create(lab, wants("kc1"));
  expect(await update(prod, state, stopped)).toMatchObject({ verdicts: { memory: "ok" } });
  expect(await refused(prod, wants("kc2"), state)).toContain(`kc1 ${memoryMiB}`);
});

test("disk space that other stacks claim is not available, image by image", async () => {
  const volumes = (image: string, sizeMiB: number): WireMap => ({ volumes: [{ image, sizeMiB }] });
  await create(prod, { wants: [vm("kc2", volumes("/var/lib/microvms/kc2/a.img", 1e9))] });
  const wants = [vm("kc1", volumes("/var/lib/microvms/kc1/a.img", 1))];
  const message = await refused(lab, { wants, required: ["disk"] });
  expect(message).toMatch(
    new RegExp(
      "disk: the volumes need 1000000001 MiB on the file system at \\S+ " +
        "\\(1 for this stack; 1000000000 for stack prod of project site: kc2 1000000000\\)",
    ),
  );
});

describe("two stacks that decided on the same facts", () => {
  test("both get the host if it has room for both", async () => {
    const all = [lab, prod].map(async (one, index) => {
      const inputs = await inputsOf(one, { wants: [vm(`kc${index}`)] });
      await one.create("Hypervisor", inputs, true);
      return () => one.create("Hypervisor", inputs);
    });
    const runs = await Promise.all(all);
    const made = await Promise.all(runs.map((run) => run()));
    for (const { properties } of made) expect(properties).toMatchObject({ ownership: "owned" });
    expect(claims()).toHaveLength(2);
  });

  test("if both want the same address, the second is refused under the lock", async () => {
    const wants = (index: number): WireValue[] => [vm(`kc${index}`, { ip: "198.18.0.21" })];
    const runs = await Promise.all(
      [lab, prod].map(async (one, index) => {
        const inputs = await inputsOf(one, { wants: wants(index) });
        await one.create("Hypervisor", inputs, true);
        return () => one.create("Hypervisor", inputs);
      }),
    );
    const results = await Promise.allSettled(runs.map((run) => run()));
    expect(results.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
    const failed = results.flatMap((result) =>
      result.status === "rejected" ? [errorText(result.reason)] : [],
    );
    expect(failed.join()).toContain("its address 198.18.0.21 is used by VM kc");
    expect(claims()).toHaveLength(1);
  });
});

describe("a host of one stack", () => {
  test("is shared as soon as that stack sets shared: true", async () => {
    const exclusive = await create(lab, { shared: false });
    const message = await refused(prod, {});
    expect(message).toContain("this host belongs to urn:pulumi:lab::");
    expect(message).toContain("Set shared: true");
    expect(message).toContain(`If the stack was renamed, see ${DOCS}/import.md#a-renamed-stack.`);
    await update(lab, exclusive);
    expect(claims()).toEqual([expect.stringContaining('"shared":true')]);
    expect(await create(prod)).toMatchObject({ ownership: "owned" });
  });

  test("can become exclusive again when no other stack is left", async () => {
    const shared = await create(lab);
    await create(prod);
    expect(await refused(lab, { shared: false }, shared)).toContain(
      "shared by stack prod of project site",
    );
    expect(await refused(await stacks.provider("test"), { shared: false })).toMatch(
      /shared by stack lab .*, stack prod /,
    );
    await stacks.newRun(prod);
    await prod.remove("Hypervisor", "hv1", await inputsOf(prod));
    await update(lab, shared, { shared: false });
    expect(claims()).toEqual([expect.not.stringContaining("shared")]);
  });
});

test("a VM that left the site counts until it is removed from the host", async () => {
  const wants = [vm("kc1", { ip: "198.18.0.21" })];
  const state = await create(lab, { wants });
  mkdirSync(box.path("state/vms"), { recursive: true });
  box.write("state/vms/kc1.json", `${makeOwnershipRecord(urnOf("lab", "MicroVm"), {})}\n`);
  await update(lab, state, { wants: [] });
  const others = [vm("kc2", { ip: "198.18.0.21" })];
  expect(await refused(prod, { wants: others })).toContain(
    "VM kc2: its address 198.18.0.21 is used by VM kc1 of stack lab",
  );
  rmSync(box.path("state/vms/kc1.json"));
  expect(await create(prod, { wants: others })).toMatchObject({ ownership: "owned" });
});

test("a claim that cannot be read is refused and never counts as absent", async () => {
  mkdirSync(box.path("state/hosts"), { recursive: true });
  box.write("state/hosts/shared-0.json", '{"version":1}\n');
  expect(await refused(lab, {})).toContain(
    "the tenancy of another stack cannot be read: /var/lib/pulumi-microvm/hosts/shared-0.json",
  );
});

test("wants that are missing from the record are drift", async () => {
  const wants = [vm("kc1")];
  const state = await create(lab, { wants });
  const claimed = readdirSync(box.path("state/hosts"))[0] ?? "";
  const nothing = makeOwnershipRecord(urnOf("lab", "Hypervisor"), {
    shared: true,
    wants: [],
    leaving: [],
  });
  box.write(`state/hosts/${claimed}`, `${nothing}\n`);
  await stacks.newRun(lab);
  const inputs = await inputsOf(lab, { wants });
  const read = await lab.read("Hypervisor", "hv1", inputs, state);
  expect(await lab.diff("Hypervisor", read.properties, inputs, inputs)).toMatchObject({
    changes: { ownership: { inputDiff: false } },
  });
});
