/** `pulumi-microvm backup fetch`: which backup it takes, and where it writes it. */
import { execFileSync } from "node:child_process";
import { readdirSync, statSync, writeFileSync } from "node:fs";
import { listBackups } from "../../../../../src/backups/observation/clusterBackups";
import { EXIT } from "../../../../../src/commands/terminal/errors";
import { fetchBackup } from "../../../../../src/backups/provider/backups";
import { place, run, useStandIns } from "../../../cli/standIns";

jest.mock("../../../../../src/backups/observation/clusterBackups");
jest.mock("../../../../../src/backups/provider/backups");
useStandIns();

const HOST = { address: "192.0.2.1", user: "root", hostKey: "ssh-ed25519 AAAA" };
const PROVIDER = {
  urn: "urn:pulumi:prod::site::pulumi:providers:microvm::prod",
  type: "pulumi:providers:microvm",
  inputs: {
    hosts: JSON.stringify({ hv1: HOST }),
    agent: "false",
    cluster: JSON.stringify({ name: "production", drain: {}, members: {} }),
  },
};
const backup = { name: "20261218T235800Z.tar.gz.age", bytes: 4, hosts: ["hv1"] };

beforeEach(() => {
  writeFileSync(place("outputs"), JSON.stringify({ deployment: { resources: [PROVIDER] } }));
  jest.mocked(listBackups).mockResolvedValue({ backups: [backup], unread: new Map() });
  jest.mocked(fetchBackup).mockImplementation(async (_pool, _call, _backup, target) => {
    await new Promise<void>((resolve) => target.end("data", resolve));
  });
});

test("writes a file that only the user can read", async () => {
  expect((await run("backup", "fetch", "-o", place("backup"))).code).toBe(0);
  expect(statSync(place("backup"))).toMatchObject({ size: 4, mode: 0o100600 });
  expect(readdirSync(place("")).filter((name) => name.startsWith("backup."))).toEqual([]);
});

test("GUARD: Git does not take the file", async () => {
  execFileSync("git", ["init", "--quiet", place("repository")]);
  expect((await run("backup", "fetch", "-o", place("repository/backup"))).code).toBe(0);
  expect(String(execFileSync("git", ["-C", place("repository"), "status", "--short"]))).toBe("");
});

test("replaces an earlier backup, and no other file", async () => {
  const names = (): string[] => readdirSync(place("")).filter((name) => name.startsWith("copy"));
  writeFileSync(place("copy.part"), "mine");
  writeFileSync(place("copy"), "age-encryption.org/v1\n");
  await run("backup", "fetch", "-o", place("copy"));
  expect(names()).toEqual(["copy", "copy.part"]);
  writeFileSync(place("copy"), "mine");
  await run("backup", "fetch", "-o", place("copy"));
  expect(names()).toEqual(["copy", expect.stringMatching(/^copy\.kept-/), "copy.part"]);
});

test("names a directory that does not exist", async () => {
  const { failure } = await run("backup", "fetch", "-o", place("nowhere/backup"));
  expect(failure).toMatchObject({ exitCode: EXIT.usage });
  expect(String(failure)).toMatch(/nowhere is not a directory/);
});

test("takes no older backup while a hypervisor does not answer, unless it is named", async () => {
  const unread = new Map([["hv2", "no answer"]]);
  jest.mocked(listBackups).mockResolvedValue({ backups: [backup], unread });
  const { failure } = await run("backup", "fetch", "-o", place("older"));
  expect(String(failure)).toContain(`a newer backup than ${backup.name}; not read: hv2`);
  expect(readdirSync(place(""))).not.toContain("older");
  expect((await run("backup", "fetch", backup.name, "-o", place("older"))).code).toBe(0);
});
