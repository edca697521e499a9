/** system-login.sh finds the SSH connection of its session. */
import { spawnSync } from "node:child_process";
import { parseSshSessionFacts } from "../../src/clients/host/facts/loginFacts";
import { SCRIPT_LOADER, encodeScriptStdin, assembleScript } from "../../src/clients/ssh/script";

const program = SCRIPT_LOADER.replace(/^exec /, "");

test.each([
  ["root", program, "root"],
  // Like sudo: it keeps running, and its child lacks the variable.
  ["another user", `env -u SSH_CONNECTION SUDO_USER=deploy ${program}; exit`, "deploy"],
])("for %s", (_, command, user) => {
  const { status, stdout } = spawnSync("/bin/sh", ["-c", command], {
    encoding: "utf8",
    env: { PATH: process.env["PATH"], SSH_CONNECTION: "127.0.0.2 50000 127.0.0.1 2222" },
    input: encodeScriptStdin(
      assembleScript("system-login").replace("$home/.ssh/", "/nonexistent/"),
      {
        nonce: "n",
      },
    ),
  });
  expect(status).toBe(0);
  const connection = { client: "127.0.0.2", address: "127.0.0.1", port: 2222 };
  expect(parseSshSessionFacts(stdout.split("\n"))).toMatchObject({
    connection,
    user,
    homeKeys: [],
  });
});
