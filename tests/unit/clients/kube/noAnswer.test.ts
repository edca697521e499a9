/** If no controller answers, the remedy depends on why. */
import { ProviderError } from "../../../../base/errors";
import { noAnswer } from "../../../../clients/kube/failure";

const remedyOf = (...errors: unknown[]) => noAnswer("prod", [], errors).remedy;

test("a refused login comes before other causes, and is no reason for a restore", () => {
  const down = new ProviderError("unreachable", "hv1: no route", "Check the network.");
  expect(remedyOf(down, new ProviderError("authentication", "c2", "Add a key."))).toBe(
    "Add a key.",
  );
  expect(remedyOf(new Error("closed"), down)).toBe("Check the network.");
});

test.each([
  ["CERT_HAS_EXPIRED", /has expired.*restart k0s/],
  ["CERT_NOT_YET_VALID", /clocks.*restart k0s/],
  ["ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED", /provider's certificate/],
  ["UNABLE_TO_VERIFY_LEAF_SIGNATURE", /another machine/],
  ["ECONNRESET", /journalctl -u k0s/],
])("%s", (code, remedy) => {
  expect(remedyOf(Object.assign(new Error("TLS"), { code }))).toMatch(remedy);
});
