/** The files of a program, in a real process: Jest has its own loader of modules. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { binModulePath } from "../../../src/base/packageFiles";

const project = realpathSync(mkdtempSync(join(tmpdir(), "pulumi-microvm-program ")));
afterAll(() => rmSync(project, { recursive: true }));

const FILES = {
  "package.json": '{ "type": "module" }',
  "index.js": 'import "./dns.js"; import "./old.cjs"; import "./node_modules/other.mjs";',
  "dns.js": "export {};",
  "unused.js": "export {};",
  "old.cjs": "",
  "lazy.cjs": 'module.exports = import("./dns.js");',
  "node_modules/other.mjs": "",
};

test.each([
  ['import("../index.js")', "dns.js,index.js,old.cjs true"],
  ['import("../dns.js")', "dns.js true"],
  ['require("../lazy.cjs")', "dns.js,lazy.cjs true"],
  ['require("../old.cjs")', "old.cjs false"],
])("%s: the files, and whether they need the debugger: %s", (start, expected) => {
  const host = `Promise.resolve(${start}).then(() => {
    const files = require(process.argv[2]).loadedProgramFiles(process.cwd());
    const hasDebugger = process.moduleLoadList.includes("NativeModule inspector");
    console.log(files.sort().join(), String(hasDebugger));
  });`;
  mkdirSync(join(project, "node_modules"), { recursive: true });
  for (const [name, text] of Object.entries({ ...FILES, "node_modules/host.cjs": host })) {
    writeFileSync(join(project, name), text);
  }
  const args = ["node_modules/host.cjs", binModulePath("components/programFiles")];
  expect(String(execFileSync(process.execPath, args, { cwd: project })).trim()).toBe(expected);
});
