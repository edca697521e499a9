/** The network of a lab, if its namespaces are left without its state. This lab has no hosts. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { attempt, run } from "../../../dev/support/command";
import type * as Network from "../../../dev/lab/machines/network";

const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-namespaces-"));
let network: typeof Network;
let operator: string;

beforeAll(async () => {
  jest.replaceProperty(process, "env", { ...process.env, PULUMI_MICROVM_LAB_DIR: directory });
  network = await import("../../../dev/lab/machines/network");
  operator = network.inOperator([]).at(-1) ?? "";
});
afterEach(async () => {
  await network.removeNetwork();
  await attempt(["ip", "netns", "delete", operator]);
  rmSync(directory, { recursive: true, force: true });
});

async function expectNetwork(): Promise<void> {
  await network.ensureNetwork();
  const ports = await run(network.inOperator(["ip", "-brief", "link", "show", "master", "fabric"]));
  expect(ports.match(/^hv\d/gm)).toEqual(["hv1", "hv2"]);
}

test("it is made again after the loss of the state", async () => {
  await expectNetwork();
  rmSync(directory, { recursive: true });
  await expectNetwork();
});

test("the file that a reboot leaves of a namespace is replaced", async () => {
  mkdirSync("/run/netns", { recursive: true });
  writeFileSync(join("/run/netns", operator), "");
  await expectNetwork();
});

test("a namespace that the lab did not make stays", async () => {
  await run(["ip", "netns", "add", operator]);
  await expect(network.ensureNetwork()).rejects.toThrow("this lab did not make it");
  await network.removeNetwork();
  expect(await run(["ip", "netns", "list"])).toContain(operator);
});
