/** `purge` removes nothing while the checkout is known to be behind. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseProviderConfig } from "../../../../src/base/parseConfig";
import { purgeCommand } from "../../../../src/commands/erase/purge";
import { eraseVmData } from "../../../../src/commands/erase/vmData";
import { siteFile } from "../../../../src/commands/stack/site";
import { withStackHosts } from "../../../../src/commands/stack/state";
import type { Terminal } from "../../../../src/commands/terminal/terminal";
import { StackHosts } from "../../../../src/commands/stack/stackHosts";

jest.mock("../../../../src/commands/erase/vmData", () => ({ eraseVmData: jest.fn() }));
jest.mock("../../../../src/commands/stack/site", () => ({
  siteFile: jest.fn(),
  readSiteModel: jest.fn(),
}));
jest.mock("../../../../src/commands/stack/state", () => ({ withStackHosts: jest.fn() }));

const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-behind-"));
afterAll(() => rmSync(directory, { recursive: true }));

const env = { ...process.env, GIT_CONFIG_GLOBAL: "/dev/null" };
const sh = (commands: string) =>
  execFileSync("sh", ["-ec", commands], { cwd: directory, env, stdio: "pipe" });

const terminal: Terminal = {
  print: () => undefined,
  note: () => undefined,
  paint: (_color, text) => text,
  during: (_what, work) => work(),
};

test("purge refuses until the user has pulled", async () => {
  sh(`git init -b main && touch site.yaml && git add site.yaml
    commit() { git -c user.name=A -c user.email=a@example.org commit --allow-empty -m "$1"; }
    commit older && git branch older && commit newer
    git checkout older && git branch --set-upstream-to=main`);
  const state = { config: parseProviderConfig({ hosts: "{}" }), resources: [], prefix: "" };
  const stackHosts = new StackHosts(state, new AbortController().signal);
  jest
    .mocked(withStackHosts)
    .mockImplementation((_terminal, _flags, work) => work(stackHosts, state));
  jest.mocked(siteFile).mockResolvedValue({ file: join(directory, "site.yaml") });
  const run = (erase: boolean) =>
    purgeCommand(terminal, ["web"], { directory, stack: "prod", erase });

  for (const erase of [true, false]) {
    await expect(run(erase)).rejects.toThrow(/is behind: .* may not remove: web$/);
  }
  expect(eraseVmData).not.toHaveBeenCalled();
  sh("git pull --ff-only");
  await run(true);
  expect(eraseVmData).toHaveBeenCalled();
});
