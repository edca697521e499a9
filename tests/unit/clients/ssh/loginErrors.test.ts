/** What an error of a login means. */
import { HOST_ADVICE, loginError } from "../../../../src/clients/ssh/loginErrors";
import { parseSshLoginLog } from "../../../../src/clients/ssh/loginLog";
import { loginShellError } from "../../../../src/clients/ssh/shellErrors";

const hop = { user: "root", hostKey: "ssh-ed25519 AAAA" };
const KEYS = { skipped: ["/id has a passphrase"], count: 7, usesAgent: false };
const CONNECTED = "debug1: Connection established.";
const GREETED = "debug1: Remote protocol version 2.0, remote software version OpenSSH_10.0";
const PROVED = "debug1: SSH2_MSG_NEWKEYS received";
const AT = "192.0.2.11 port 22";

/** The error for what `ssh -v` has printed. */
function errorOf(lines: string[], timedOutWhile?: string, keys = {}) {
  const failure = { ...parseSshLoginLog(`${lines.join("\r\n")}\r\n`), timedOutWhile };
  return loginError("hv1", hop, failure, { ...KEYS, agentError: undefined, ...keys }, HOST_ADVICE);
}

test("the reason that the host gives is in the error", () => {
  const farewell = `Received disconnect from ${AT}:2: Too many authentication failures`;
  expect(errorOf([PROVED, farewell]).what).toBe(
    "hv1: the host refused every key for user root; Too many authentication failures; " +
      "/id has a passphrase",
  );
});

test("a login that times out was not refused", () => {
  const { reason, what } = errorOf([PROVED], "logging in");
  expect([reason, what]).toEqual(["unreachable", "hv1: the login timed out"]);
});

test("a login that times out with an agent may have another cause than its PIN", () => {
  const { remedy } = errorOf([PROVED], "logging in", { usesAgent: true });
  expect(remedy).toMatch(/^Run up again, and enter the PIN .* Otherwise: .*sshd's log/);
});

test("a timeout before the login has the remedy of its stage", () => {
  expect(errorOf([], "connecting").message).toMatch(/timed out.*\n.* the network/);
  expect(errorOf([CONNECTED], "waiting").message).toMatch(/timed out.*\n.*of its SSH server/);
});

const NO_MATCH = `Unable to negotiate with ${AT}: no matching`;
const BANNER = "debug1: kex_exchange_identification: banner line 0:";

test.each([
  [["ssh: Could not resolve hostname hv1"], /does not resolve.*\n {2}Correct the address/],
  [[`ssh: connect to host ${AT}: No route to host`], /no route.*\n.* the network/],
  [[CONNECTED, `Connection reset by ${AT}`], /before the SSH greeting\n.*another program/],
  [[CONNECTED, `${BANNER} Not allowed at this time`], /PerSourcePenalties/],
  [[GREETED, `${NO_MATCH} host key type found.`], /pinned type.*\n.*set hostKey/],
  [[GREETED, `${NO_MATCH} cipher found.`], /cipher found.\n.*Ciphers/],
])("after %j", (lines, message) => {
  expect(errorOf(lines).message).toMatch(message);
});

test("an expired certificate is renewed", () => {
  const skipped = ["the certificate c expired at 2020: renew it"];
  const { remedy } = errorOf(["root@hv1: Permission denied (publickey)."], undefined, { skipped });
  expect(remedy).toMatch(/^Renew the certificate/);
});

test.each([
  ["ops is not in the sudoers file.", "the user may not use sudo"],
  ["sh: 1: exec: sudo: not found", "sudo is not installed"],
  ["head: write error: No space left on device", "a file system is full"],
  ["WARNING: Your password has expired.", "has expired"],
])("a script that ends with %j", (line, cause) => {
  expect(loginShellError("hv1", `welcome\n  ${line}`)?.what).toContain(`${cause}: ${line}`);
});
