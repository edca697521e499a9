import { readdirSync, renameSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { sweepPrivateDirectories } from "../../../../src/base/privateDirectory";
import { RegisteredResources } from "../../../../src/provider/protocol/registeredResources";

const ENGINE = "127.0.0.1:1";
const urn = "urn:pulumi:lab::site::microvm:index:MicroVm::kc1";
const object = "MicroVm hv1/kc1";

let registered: RegisteredResources;
beforeEach(() => {
  registered = new RegisteredResources(ENGINE);
  registered.add(urn, object);
});
afterEach(() => registered.clear());

test("all provider processes of the run know a registered resource", () => {
  const other = new RegisteredResources(ENGINE);
  expect(other.has(urn, object)).toBe(true);
  expect(other.has(urn, "MicroVm formerName/kc1")).toBe(true);
  expect(other.has(urn.replace("kc1", "kc2"), undefined)).toBe(false);
  expect(other.hasAny()).toBe(true);
  registered.clear();
  expect(other.hasAny()).toBe(false);
  expect(other.has(urn, object)).toBe(false);
});

test.each([
  ["under another parent", urn.replace("::microvm:", "::own:index:Team$microvm:")],
  ["with another name", urn.replace("kc1", "kc2")],
])("a resource %s is the same only if it stands for the same object", (_, other) => {
  expect(registered.has(other, object)).toBe(true);
  expect(registered.has(other, "MicroVm hv2/kc1")).toBe(false);
});

test("another run does not know it", () => {
  expect(new RegisteredResources("127.0.0.1:2").has(urn, object)).toBe(false);
});

test("what a killed process has left does not count, and is removed", () => {
  const ofProcess = (pid: number): string[] =>
    readdirSync(tmpdir()).filter((name) => name.startsWith(`pulumi-microvm-copy-${pid}-`));
  // No process can have this number.
  const ended = 2 ** 22 + 1;
  for (const name of ofProcess(process.pid)) {
    const left = name.replace(`-${process.pid}-`, `-${ended}-`);
    renameSync(join(tmpdir(), name), join(tmpdir(), left));
  }
  expect(registered.has(urn, object)).toBe(false);
  sweepPrivateDirectories();
  expect(ofProcess(ended)).toEqual([]);
});

test("a process that is replaced leaves the kubeconfigs of plugins to its successor", () => {
  registered.addCluster("AB:CD");
  expect(registered.clusters()).toEqual(["AB:CD"]);
  const successor = new RegisteredResources(ENGINE);
  successor.takeOverClusters();
  expect([registered.clusters(), successor.clusters()]).toEqual([[], ["AB:CD"]]);
  successor.clear();
});
