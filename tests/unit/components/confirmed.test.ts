/** The program of an `up` goes on only with what the preview of its plan has read. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { z } from "zod";
import {
  hasUnconfirmedLoss,
  writeLossConfirmation,
} from "../../../src/commands/pulumi/confirmation";
import { confirmationOfPlan } from "../../../src/commands/plan/confirmation";
import { enforceFluxPlan, bindToPlan } from "../../../components/confirmed";
import type { PlanInputs } from "../../../components/confirmed";
import { CONFIRMATION_FILE_ENV } from "../../../src/contract/confirmation";
import { NOTICES_FILE_ENV } from "../../../src/contract/notices";

const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-confirmed-"));
const notices = join(directory, "notices");
afterAll(() => {
  rmSync(directory, { recursive: true });
  process.env[NOTICES_FILE_ENV] = "";
  process.env[CONFIRMATION_FILE_ENV] = "";
});

const urn = (type: string): string => `urn:pulumi:dev::site::${type}::a`;
const CLAIM = { object: "PersistentVolumeClaim shop/data", identity: "1 released" };
const PLANNED = {
  stack: "dev",
  vms: ["a", "b"],
  runner: "/nix/store/a",
  content: "tree",
  program: Object.fromEntries([["index.js", "one"]]),
  state: [urn("microvm:index:Volume"), urn("dns:index:Record")],
  deletions: [CLAIM],
};
type Run = typeof PLANNED;

async function runProgram(run: Run, isPreview: boolean): Promise<void> {
  const outputs = Object.fromEntries(run.state.map((one) => [one, {}]));
  const mocks = { newResource: () => ({ id: "id", state: {} }), call: () => ({ outputs }) };
  await pulumi.runtime.setMocks(mocks, "site", run.stack, isPreview);
  const built = { machines: { a: { runner: { outPath: run.runner } } }, hypervisors: {} };
  const args = { model: { vms: run.vms }, built, gitOps: { tree: { content: run.content } } };
  const inputs = z.custom<PlanInputs>().parse(args);
  await bindToPlan(inputs, run.program);
  await bindToPlan({ ...inputs, model: "a second site" }, run.program, "second.yaml");
  enforceFluxPlan(run.deletions);
}

/** Previews what is planned, and runs its `up` after the change. */
async function upAfter(change: Partial<Run>): Promise<void> {
  writeFileSync(notices, "");
  process.env[NOTICES_FILE_ENV] = notices;
  await runProgram(PLANNED, true);
  const confirmation = confirmationOfPlan([], readFileSync(notices, "utf8"));
  Object.assign(process.env, writeLossConfirmation(directory, confirmation));
  await runProgram({ ...PLANNED, ...change }, false);
}

test.each<[string, Partial<Run>]>([
  ["nothing changes", {}],
  ["the refresh drops a resource", { state: [] }],
  ["the engine adds a provider", { state: [urn("pulumi:providers:command")] }],
  ["a further module is loaded", { program: { ...PLANNED.program, "lazy.js": "" } }],
  ["Flux deletes less", { deletions: [] }],
])("it goes on if %s", async (_, change) => {
  await upAfter(change);
  expect(hasUnconfirmedLoss(readFileSync(notices, "utf8"))).toBe(false);
});

test.each<[string, Partial<Run>]>([
  ["the stack", { stack: "prod" }],
  ["the site file;", { vms: ["a"] }],
  ["the systems", { runner: "/nix/store/b" }],
  ["the GitOps tree", { content: "other" }],
  ["index.js", { program: { "index.js": "two" } }],
  ["the state", { state: [...PLANNED.state, urn("dns:index:Zone")] }],
  ["Deployment shop/web", { deletions: [CLAIM, { object: "Deployment shop/web", identity: "" }] }],
  [CLAIM.object, { deletions: [{ ...CLAIM, identity: "2 released" }] }],
])("it ends, and names %s", async (name, change) => {
  await expect(upAfter(change)).rejects.toThrow(name);
  expect(hasUnconfirmedLoss(readFileSync(notices, "utf8"))).toBe(true);
});
