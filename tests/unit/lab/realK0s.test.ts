/** What the lab prepares for a real k0s, and what it refuses. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { labSource } from "../../../dev/lab/paths";
import { inspectBinary } from "../../../dev/lab/realK0s/binary";
import { siteFileIn, writeSite } from "../../../dev/lab/realK0s/site";
import { loadSite } from "../../siteFiles";

let directory: string;
beforeEach(() => (directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-real-k0s-"))));
afterEach(() => rmSync(directory, { recursive: true }));

test("the site is valid, and its networks are in the lab's range", () => {
  writeSite(directory, { version: "1.36.3+k0s.2", program: "/old/k0s" });
  expect(loadSite(siteFileIn(directory)).cluster).toMatchObject({
    k0sVersion: "1.36",
    podNetwork: "198.19.0.0/17",
    serviceNetwork: "198.19.128.0/17",
  });
});

test("another k0s changes the flake and the version, and keeps the edits of the site", () => {
  const file = siteFileIn(directory);
  writeSite(directory, { version: "1.36.3+k0s.2", program: "/old/k0s" });
  const edited = readFileSync(file, "utf8").replace("vcpu: 1", "vcpu: 2");
  writeFileSync(file, edited);
  const newer = { version: "1.37.0+k0s.0", program: "/new/k0s" };
  writeSite(directory, newer);
  expect(readFileSync(file, "utf8")).toBe(edited.replace('"1.36"', '"1.37"'));
  const settings = readFileSync(join(directory, "flake", "real-k0s.json"), "utf8");
  expect(JSON.parse(settings)).toMatchObject(newer);
});

test("a path without a program is refused, with a remedy", async () => {
  const path = join(directory, "k0s");
  await expect(inspectBinary(path)).rejects.toThrow(`${path} is not a file. Pass the binary`);
  await expect(inspectBinary(directory)).rejects.toThrow("is not a file");
  writeFileSync(path, "", { mode: 0o644 });
  await expect(inspectBinary(path)).rejects.toThrow("is not executable. Run chmod +x on it.");
});

test("the script of the guests starts no k0s outside the lab", () => {
  const script = join(labSource, "realK0s", "k0s");
  const { status, stderr } = spawnSync(script, ["controller"], { encoding: "utf8" });
  expect(stderr).toContain("Use it only in the lab");
  expect(status).toBe(1);
});
