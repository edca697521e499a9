/** The scripts of units, which nixos/lib/scripts.nix writes without comments. */
import { spawnSync } from "node:child_process";
import { assembleScript } from "../../clients/ssh/script";
import { withoutComments } from "./modules/storePath";

/** The commands as bash parses them. It runs none of them. */
function parsed(text: string): string {
  const input = `f() {\n${text}\n}\ndeclare -f f\n`;
  const { status, stdout, stderr } = spawnSync("bash", { input, encoding: "utf8" });
  expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
  return stdout;
}

test.each([
  "autostart",
  "await-stop",
  "backup-timer",
  "boot-trial",
  "k0s-backup-timer",
  "k0s-retain-watch",
  "k0s-condition",
  "memory-at-start",
  "release-bridge",
])("%s has the same commands without comments: no string has a line that begins with #", (name) => {
  expect(parsed(withoutComments(assembleScript(name)))).toBe(parsed(assembleScript(name)));
});
