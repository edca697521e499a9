/** The commands find the passphrase that `init` has written. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { useSavedPassphrase } from "../../../../operations/terminal/passphrase";

const home = mkdtempSync(join(tmpdir(), "pulumi-microvm-passphrase-"));
const file = join(home, "pulumi-microvm", "passphrase");
const { env } = process;
beforeAll(() => {
  mkdirSync(dirname(file));
  writeFileSync(file, "words\n");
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
  useSavedPassphrase();
  expect(process.env["PULUMI_CONFIG_PASSPHRASE_FILE"]).toBe(expected);
});
