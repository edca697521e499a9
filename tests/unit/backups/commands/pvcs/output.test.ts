/** What a command fetches into a Git repository stays out of Git. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { writeWholeOutput } from "../../../../../src/backups/commands/pvcs/output";

let directory = "";
const sh = (script: string): string =>
  execFileSync("sh", ["-ec", script], { cwd: directory, encoding: "utf8", stdio: "pipe" });
const listAdded = (): string => sh("git add --all --dry-run");

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "output-"));
  sh("git init -q; mkdir apps");
});
afterEach(() => rmSync(directory, { recursive: true }));

test.each(["fetched", "apps/fetched", "my [old] photos* ", "#1", "!x"])(
  "GUARD: Git takes nothing of %j, during the transfer or after it",
  async (name) => {
    await writeWholeOutput(join(directory, name), (path) => {
      mkdirSync(path);
      writeFileSync(join(path, "rows"), "data");
      expect(listAdded()).toBe("");
      return Promise.resolve();
    });
    expect(readFileSync(join(directory, name, "rows"), "utf8")).toBe("data");
    sh("echo >own; echo >apps/own");
    expect(listAdded()).toBe("add 'apps/own'\nadd 'own'\n");
  },
);

test.each([
  ["is tracked", "echo >dump; git add dump; rm dump"],
  ["a .gitignore includes", "echo '!dump' >.gitignore"],
])("GUARD: a name that %s is refused before the transfer", async (_, script) => {
  sh(script);
  const write = jest.fn();
  await expect(writeWholeOutput(join(directory, "dump"), write)).rejects.toThrow(/Git tracks/);
  expect(write).not.toHaveBeenCalled();
});

test("outside a repository, only the output appears", async () => {
  sh("rm -r .git apps");
  await writeWholeOutput(join(directory, "dump"), (path) => writeFile(path, ""));
  expect(sh("ls -A")).toBe("dump\n");
});
