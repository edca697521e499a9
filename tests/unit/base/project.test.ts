/** Which file is the site file of a stack. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { siteFileOf } from "../../../src/base/project";

const project = mkdtempSync(join(tmpdir(), "pulumi-microvm-stacks-"));
afterAll(() => rmSync(project, { recursive: true }));

test("STACK.yaml, else STACK.yml; similar names are listed", () => {
  const at = (name: string): string => join(project, "stacks", name);
  mkdirSync(at(""));
  writeFileSync(at("prod.yaml.txt"), "");
  expect(() => siteFileOf(project, "prod", undefined)).toThrow("stacks has prod.yaml.txt");
  for (const name of ["prod.yml", "prod.yaml"]) {
    writeFileSync(at(name), "");
    expect(siteFileOf(project, "prod", undefined)).toBe(at(name));
  }
});
