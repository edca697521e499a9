/** `keep-off` stops the old VMs of a returned host, and none of the site by accident. */
import * as fs from "node:fs";
import {
  FIRST,
  expectNewestData,
  expectSettled,
  hosts,
  hv1,
  runningOn,
  stack,
  useMovedVm,
} from "./movedVm";
import { FLAGS, keepOffCommand, replaceVmOnHv2, standInForProject } from "./returnedHost";

useMovedVm();

const keepOff = (placed: string, host: string, vms: string[] = [], flags = {}) =>
  keepOffCommand(standInForProject(placed).terminal, host, vms, { ...FLAGS, ...flags });
const startsWithHv1 = () => fs.existsSync(hv1.path("state/autostart/kc1"));

test("without a state, it stops the VM of a forgotten host, but not its successor", async () => {
  await replaceVmOnHv2();
  stack.restore(new Map());
  await expect(keepOff("hv2", "hv2")).rejects.toThrow("may still use kc1 on hv2");
  await keepOff("hv2", "hv1");
  expect([runningOn(), startsWithHv1()]).toEqual([["hv2"], false]);
  expectNewestData("hv1");
});

test.each([
  ["the site file and the state have it there", "hv1", () => undefined],
  ["an edit of the site is not applied", "hv2", () => undefined],
  ["the host is forgotten, but nothing is recovered", "hv2", () => (hosts.forgetsHv1 = true)],
  ["neither a state nor forget tells of a loss", "hv2", () => stack.restore(new Map())],
])("a VM stops only with its name and a confirmation if %s", async (_, placed, arrange) => {
  arrange();
  await expect(keepOff(placed, "hv1")).rejects.toMatchObject({
    remedy: expect.stringMatching(/keep-off hv1 kc1/),
  });
  await expect(keepOff(placed, "hv1", ["kc1"], { confirm: "hv2" })).rejects.toThrow("not hv1");
  expect([runningOn(), startsWithHv1()]).toEqual([["hv1"], true]);
});

test("up starts a VM again that was kept off by mistake", async () => {
  await keepOff("hv1", "hv1", ["kc1"], { confirm: "hv1" });
  expect([runningOn(), startsWithHv1()]).toEqual([[], false]);
  await stack.up(FIRST);
  await expectSettled(FIRST, "hv1");
  expect(startsWithHv1()).toBe(true);
});

test("unknown names and the VMs of another stack are refused", async () => {
  await expect(keepOff("hv1", "hv9")).rejects.toThrow("no hypervisor hv9");
  await expect(keepOff("hv1", "hv1", ["kc1", "kw9"])).rejects.toThrow("no VM kw9");
  const { terminal } = standInForProject("hv2", "urn:pulumi:other::model::");
  await expect(
    keepOffCommand(terminal, "hv1", ["kc1"], { ...FLAGS, confirm: "hv1" }),
  ).rejects.toThrow("no VM of this stack");
  expect(runningOn()).toEqual(["hv1"]);
});
