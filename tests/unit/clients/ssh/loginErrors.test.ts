/** What an error of a login means. */
import { HOST_ADVICE, loginError } from "../../../../clients/ssh/loginErrors";
import type { Progress } from "../../../../clients/ssh/loginErrors";
import { shellError } from "../../../../clients/ssh/shellErrors";

const hop = { address: "192.0.2.11", port: 22, user: "root", hostKey: "ssh-ed25519 AAAA" };
const progress: Progress = {
  stage: "authenticating",
  shown: undefined,
  refused: true,
  keys: { skipped: ["/id has a passphrase"], count: 7, usesAgent: false, agentError: undefined },
};

test("the reason that the host gives is in the error", () => {
  const error = Object.assign(new Error("Too many authentication failures"), { code: 2 });
  expect(loginError("hv1", hop, error, progress, HOST_ADVICE).what).toBe(
    "hv1: the host refused every key for user root; Too many authentication failures; " +
      "/id has a passphrase",
  );
});

test("a login that times out was not refused", () => {
  const error = Object.assign(new Error("timed out"), { level: "client-timeout" });
  const { reason, what } = loginError("hv1", hop, error, progress, HOST_ADVICE);
  expect([reason, what]).toEqual(["unreachable", "hv1: the login timed out"]);
});

test("a login that times out with an agent may have another cause than its PIN", () => {
  const error = Object.assign(new Error("timed out"), { level: "client-timeout" });
  const withAgent = { ...progress, keys: { ...progress.keys, usesAgent: true } };
  const { remedy } = loginError("hv1", hop, error, withAgent, HOST_ADVICE);
  expect(remedy).toMatch(/^Run up again, and enter the PIN .* Otherwise: .*sshd's log/);
});

test.each([
  ["connecting", "", "getaddrinfo ENOTFOUND hv1", /does not resolve.*\n {2}Correct the address/],
  ["connecting", "", "connect EHOSTUNREACH 192.0.2.11:22", /no route.*\n.* the network/],
  ["connecting", "", "timed out while connecting", /timed out.*\n.* the network/],
  ["connected", "", "timed out while waiting", /timed out.*\n.*those of its SSH server/],
  ["connected", "", "read ECONNRESET", /before the SSH greeting\n.*another program/],
  ["connected", "Not allowed at this time\r\n", "closed", /PerSourcePenalties/],
  ["connected", "SSH-2.0-x\r\n", "no matching host key format", /pinned type.*\n.*set hostKey/],
  ["connected", "SSH-2.0-x\r\n", "no matching C->S cipher", /cipher\n.*Ciphers/],
] as const)("while %s, after %j: %s", (stage, greeting, text, message) => {
  const levels = { timed: "client-timeout", no: "handshake" };
  const level = Object.entries(levels).find(([start]) => text.startsWith(start))?.[1] ?? "";
  const error = Object.assign(new Error(text), { level });
  const early = { ...progress, stage, greeting, refused: false };
  expect(loginError("hv1", hop, error, early, HOST_ADVICE).message).toMatch(message);
});

test("an expired certificate is renewed", () => {
  const error = Object.assign(new Error("no key is left"), { level: "client-authentication" });
  const keys = { ...progress.keys, skipped: ["the certificate c expired at 2020: renew it"] };
  const { remedy } = loginError("hv1", hop, error, { ...progress, keys }, HOST_ADVICE);
  expect(remedy).toMatch(/^Renew the certificate/);
});

test.each([
  ["ops is not in the sudoers file.", "the user may not use sudo"],
  ["sh: 1: exec: sudo: not found", "sudo is not installed"],
  ["head: write error: No space left on device", "a file system is full"],
  ["WARNING: Your password has expired.", "has expired"],
])("a script that ends with %j", (line, cause) => {
  expect(shellError("hv1", `welcome\n  ${line}`)?.what).toContain(`${cause}: ${line}`);
});
