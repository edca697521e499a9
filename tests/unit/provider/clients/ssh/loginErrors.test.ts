/** What an error of a login means. */
import { HOST_ADVICE, loginError } from "../../../../../provider/clients/ssh/loginErrors";
import type { Progress } from "../../../../../provider/clients/ssh/loginErrors";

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
  expect(remedy).toMatch(/^Run up again, and enter the PIN .* Otherwise: Check the address/);
});
