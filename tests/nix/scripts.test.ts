/** Scripts lose their comments: in nixos/lib/scripts.nix, and when the provider sends them. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { listScriptFiles } from "../../src/base/packageFiles";
import { assembleScript, encodeScriptStdin } from "../../src/clients/ssh/script";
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
  "firewall-at-start",
  "host-paths-boot",
  "k0s-backup-timer",
  "k0s-disk-watch",
  "k0s-name-holder",
  "k0s-retain-watch",
  "k0s-condition",
  "memory-at-start",
  "release-bridge",
])("%s has the same commands without comments: no string has a line that begins with #", (name) => {
  expect(parsed(withoutComments(assembleScript(name)))).toBe(parsed(assembleScript(name)));
});

test("each script has the same commands as the provider sends it", () => {
  const texts = listScriptFiles().map((file) => readFileSync(file, "utf8"));
  expect(texts.length).toBeGreaterThan(50);
  for (const text of texts) {
    const sent = encodeScriptStdin(text, {}).replace(/^\d+\n/, "");
    expect(parsed(`:\n${sent}`)).toBe(parsed(`:\n${text}`));
  }
});
