/** If no controller answers, the remedy depends on why. */
import { ProviderError } from "../../../../src/base/errors";
import { LiveObjectInventory } from "../../../../src/clients/helm/inventory";
import { ApiFailure, noControllerError } from "../../../../src/clients/kube/failure";

const remedyOf = (...errors: unknown[]) => noControllerError("prod", ["c1: closed"], errors).remedy;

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
  ["ECONNRESET", /ssh c1 journalctl -u k0s/],
])("%s", (code, remedy) => {
  expect(remedyOf(Object.assign(new Error("TLS"), { code }))).toMatch(remedy);
});

test("the remedy names the controller that has the fault", () => {
  const wrongName = Object.assign(new Error("TLS"), { code: "ERR_TLS_CERT_ALTNAME_INVALID" });
  const { remedy } = noControllerError(
    "prod",
    ["c1: closed", "c2: TLS"],
    [new Error("closed"), wrongName],
  );
  expect(remedy).toContain("pulumi-microvm ssh c2 systemctl restart k0s");
});

test("a login that times out is no sign of lost data", () => {
  const remedy = remedyOf(new ProviderError("deadline", "c1: timed out while logging in"));
  expect(remedy).toMatch(/^Repeat the command.*logs c1/);
  expect(remedy).not.toContain("recover");
});

test("a silent cluster is one failure, and no fault of the kind that was read", async () => {
  const call = { deadline: Infinity, signal: new AbortController().signal };
  const manifest = { apiVersion: "apps/v1", kind: "Deployment", namespace: "a", name: "a" };
  const compareAfter = (cause: Error) => {
    const request = () => Promise.reject(noControllerError("prod", ["c1: failed"], [cause]));
    return new LiveObjectInventory({ request }).compare(
      call,
      [{ ...manifest, content: {} }],
      "a=b",
    );
  };
  await expect(compareAfter(new ProviderError("deadline", "c1: timed out"))).rejects.toThrow(
    "no controller of the cluster answers",
  );
  const { unread } = await compareAfter(new ApiFailure(500, "InternalError", "conversion failed"));
  expect(unread).toContain("the kind Deployment cannot be read");
});
