/** A host belongs to one stack. Its owner is recorded on the host and named in previews. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { makeOwnershipRecord } from "../../src/base/ownership";
import type { WireMap } from "../../src/base/wire";
import { CONFIRMATION_FILE_ENV, NOTHING_CONFIRMED } from "../../src/contract/confirmation";
import { CONSENT_ENV } from "../../src/contract/consent";
import { NOTICES_FILE_ENV } from "../../src/contract/notices";
import { runSettingsVariable } from "../../src/contract/runSettings";
import type { Sandbox } from "../scripts/sandbox";
import { documented } from "../troubleshooting";
import { hypervisor } from "./inputs";
import { ProviderProcess, failure } from "./providerProcess";
import { CHECKS, StacksOnHost, urnOf } from "./stacksOnHost";

const checks = Object.fromEntries(CHECKS.map((check) => [check, "off"]));
const NAMES = ["hv1", "hv2"];
let stacks: StacksOnHost;
let box: Sandbox;
let lab: ProviderProcess;
let prod: ProviderProcess;

beforeEach(async () => {
  stacks = await StacksOnHost.start();
  ({ box } = stacks);
  lab = await stacks.provider("lab", NAMES);
  prod = await stacks.provider("prod", NAMES);
});
afterEach(() => stacks.stop());

const inputsOf = async (provider: ProviderProcess, more: WireMap = {}): Promise<WireMap> =>
  (await provider.check("Hypervisor", { ...hypervisor, checks, ...more })).inputs;

const claims = (): string[] => box.journal().filter((line) => line !== "");
const CLAIMED = [expect.stringMatching(/: claiming this host$/)];

test("the first stack claims the host; preview and up of a second stack name it", async () => {
  const inputs = await inputsOf(lab);
  expect((await lab.create("Hypervisor", inputs, true)).properties).toMatchObject({
    ownership: "owned",
  });
  expect(claims()).toEqual([]);
  const { properties } = await lab.create("Hypervisor", inputs);
  expect(properties).toMatchObject({ ownership: "owned" });
  expect(await lab.diff("Hypervisor", properties, inputs, inputs)).toMatchObject({ some: false });
  expect(await lab.update("Hypervisor", "hv1", properties, inputs)).toEqual(properties);
  expect(claims()).toEqual(CLAIMED);

  for (const preview of [true, false]) {
    const { message } = await failure(prod.create("Hypervisor", inputs, preview));
    expect(message).toContain("this host belongs to urn:pulumi:lab::");
    expect(message).toMatch(documented("two stacks on one host"));
    expect(message).toMatch(/run up there first\. Or set shared: true for it in both\./);
  }
  await prod.remove("Hypervisor", "hv1", inputs);
  expect(existsSync(box.path("state/hosts/host.json"))).toBe(true);

  await lab.remove("Hypervisor", "hv1", inputs);
  expect(existsSync(box.path("state/hosts/host.json"))).toBe(false);
  await stacks.newRun(prod);
  expect((await prod.create("Hypervisor", inputs)).properties).toMatchObject({
    ownership: "owned",
  });
});

describe.each([false, true])("a state that lacks the host (shared: %s)", (shared) => {
  const wants = ["kc1", "kw1"].map((name) => ({ name, memoryMiB: 1 }));
  // The tests share their provider, which logs each line once.
  const old = shared ? "older" : "old";

  beforeEach(() => {
    mkdirSync(box.path("state/vms"));
    for (const [name, stack] of Object.entries({ kc1: "lab", [old]: "lab", other: "prod" })) {
      const record = makeOwnershipRecord(urnOf(stack, "MicroVm"), {});
      writeFileSync(box.path(`state/vms/${name}.json`), `${record}\n`);
    }
  });

  /** Creates the resource in a run with this environment. */
  async function createWith(environment: Record<string, string>, isPreview = false) {
    const run = await ProviderProcess.start(environment);
    try {
      run.urn = lab.urn;
      await stacks.newRun(run);
      return await run.create("Hypervisor", await inputsOf(run, { wants, shared }), isPreview);
    } finally {
      await run.stop();
    }
  }

  const asPreview = runSettingsVariable({ isPreview: true });
  const wordIn = (text: string): string => /take-over-\w+/.exec(text)?.[0] ?? "";

  test("takes over the VMs of the site only with a consent, which holds once", async () => {
    const { message } = await failure(createWith({}, true));
    expect(message).toContain("has VMs of stack lab of project site: kc1. An up takes them over");
    expect((await failure(createWith(asPreview))).message).toBe(message);
    expect(claims()).toEqual([]);
    const given = { [CONSENT_ENV]: wordIn(message) };
    await createWith(given);
    expect(claims()).toEqual(CLAIMED);

    // The state is lost again. The CLI learns the new word from its preview.
    await failure(createWith(given));
    const notices = box.path("notices");
    await createWith({ ...asPreview, [NOTICES_FILE_ENV]: notices }, true);
    const consents = [wordIn(readFileSync(notices, "utf8"))];
    writeFileSync(box.path("confirmed"), JSON.stringify({ ...NOTHING_CONFIRMED, consents }));
    await createWith({ [CONFIRMATION_FILE_ENV]: box.path("confirmed") });
  });

  test("leaves the VMs alone that the site does not have there", async () => {
    await lab.create("Hypervisor", await inputsOf(lab, { wants: [], shared }), true);
    expect(await lab.logged(`kc1, ${old}.`)).toContain("They are not changed");
    expect(lab.logs.join()).not.toContain("takes them over");
  });
});

test("if two stacks see the host free at the same time, one of them gets it", async () => {
  const inputs = await inputsOf(lab);
  await Promise.all([lab, prod].map((one) => one.create("Hypervisor", inputs, true)));
  const results = await Promise.allSettled(
    [lab, prod].map((one) => one.create("Hypervisor", inputs)),
  );
  expect(results.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
  expect(claims()).toEqual(CLAIMED);
});

test("a state from before claims existed shows no drift until its next change", async () => {
  const inputs = await inputsOf(lab);
  const { properties } = await lab.create("Hypervisor", inputs);
  const old = Object.fromEntries(Object.entries(properties).filter(([key]) => key !== "ownership"));
  await lab.remove("Hypervisor", "hv1", inputs);
  const fresh = await stacks.provider("lab", NAMES);
  const read = await fresh.read("Hypervisor", "hv1", inputs, old);
  expect(read.properties).toEqual({ ...old, ownership: "unclaimed" });
  expect(await fresh.diff("Hypervisor", read.properties, inputs, inputs)).toMatchObject({
    some: false,
  });
  const updated = await fresh.update("Hypervisor", "hv1", read.properties, {
    ...inputs,
    wants: [{ name: "kc1", memoryMiB: 1 }],
  });
  expect(updated).toMatchObject({ ownership: "owned" });
  rmSync(box.path("state/hosts/host.json"));
  const later = await stacks.provider("lab", NAMES);
  const lost = await later.read("Hypervisor", "hv1", inputs, updated);
  expect(await fresh.diff("Hypervisor", lost.properties, inputs, inputs)).toMatchObject({
    changes: { ownership: { inputDiff: false } },
  });
});

test.each([false, true])(
  "a host with a new name is told to state the old one (shared: %s)",
  async (shared) => {
    await lab.create("Hypervisor", await inputsOf(lab, { shared }));
    lab.urn = (type) => `urn:pulumi:lab::site::microvm:index:${type}::hv2`;
    const fresh = await stacks.provider("lab", NAMES);
    fresh.urn = lab.urn;
    const renamed = await inputsOf(fresh, { host: "hv2", shared });
    const { message } = await failure(fresh.create("Hypervisor", renamed, true));
    expect(message).toMatch(/knows the host as hv1.*hv2.*renamedFrom: hv1/);
    expect(message).not.toContain("one of the two sites");
  },
);

test("one machine under two names is detected in the first preview", async () => {
  await lab.create("Hypervisor", await inputsOf(lab), true);
  const twin = await inputsOf(lab, { host: "hv2" });
  const { message } = await failure(lab.create("Hypervisor", twin, true));
  expect(message).toContain("hv2 is the same machine as hv1: both have the machine-id");
  expect(message).toContain("If hv2 is the new name of hv1, state it: renamedFrom: hv1.");
  expect(claims()).toEqual([]);
});
