/** The commands find the passphrase that `init` has written. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { stateAccessRemedy } from "../../../../src/commands/pulumi/access";
import { useProjectPassphrase } from "../../../../src/commands/pulumi/config";
import {
  injectedPassphraseFile,
  useSavedPassphrase,
} from "../../../../src/commands/terminal/passphrase";

const home = mkdtempSync(join(tmpdir(), "pulumi-microvm-passphrase-"));
const file = join(home, "pulumi-microvm", "site.passphrase");
const shared = join(home, "pulumi-microvm", "passphrase");
const { env } = process;
beforeAll(() => {
  mkdirSync(dirname(file));
  writeFileSync(file, "words\n");
  writeFileSync(shared, "other words\n");
  writeFileSync(join(home, "Pulumi.yaml"), "name: site\n");
});
afterAll(() => {
  process.env = env;
  rmSync(home, { recursive: true });
});

test.each([
  [{}, file],
  [{ PULUMI_CONFIG_PASSPHRASE_FILE: "own" }, "own"],
  [{ PULUMI_CONFIG_PASSPHRASE: "" }, undefined],
  [{ XDG_CONFIG_HOME: join(home, "empty") }, undefined],
])("the user's own setting wins, and a missing file is ignored: case %#", (settings, expected) => {
  process.env = { XDG_CONFIG_HOME: home, ...settings };
  useProjectPassphrase(dirname(file));
  expect(process.env["PULUMI_CONFIG_PASSPHRASE_FILE"]).toBe(expected);
});

test("a project without its own file gets the shared one, and the remedy names its own", () => {
  process.env = { XDG_CONFIG_HOME: home };
  useSavedPassphrase("site");
  useSavedPassphrase("earlier");
  expect(process.env["PULUMI_CONFIG_PASSPHRASE_FILE"]).toBe(shared);
  expect(stateAccessRemedy("incorrect passphrase")).toContain("/earlier.passphrase");
});

test("the passphrase of the dev shell is not used for another project", () => {
  const ofShell = {
    PULUMI_CONFIG_PASSPHRASE_FILE: file,
    PULUMI_MICROVM_SHELL_PASSPHRASE_FILE: file,
  };
  process.env = { XDG_CONFIG_HOME: home, ...ofShell };
  useSavedPassphrase("site");
  expect(injectedPassphraseFile()).toBeUndefined();
  useSavedPassphrase("other");
  expect(process.env["PULUMI_CONFIG_PASSPHRASE_FILE"]).toBe(shared);
});
