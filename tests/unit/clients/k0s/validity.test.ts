/** A certificate that was signed while a clock was ahead is not valid yet. */
import { X509Certificate } from "node:crypto";
import { parseK0sFacts } from "../../../../clients/host/facts/k0sFacts";
import type { K0sFacts } from "../../../../clients/host/facts/k0sFacts";
import { hasIdentity } from "../../../../clients/k0s/identity";
import { kubeconfigStatus, makeKubeconfig } from "../../../../clients/k0s/kubeconfig";
import { CA, CA_FINGERPRINT } from "../../../scripts/fakeK0s";

const HOUR_MS = 3_600_000;
const begins = new Date(new X509Certificate(CA).validFrom);
const setClock = (offsetMs: number): void =>
  void jest.spyOn(Date, "now").mockReturnValue(begins.getTime() + offsetMs);
afterEach(() => jest.restoreAllMocks());

function factsWith(...keys: string[]): K0sFacts {
  const certificates = keys.map((key) => [key, Buffer.from(CA).toString("base64")]);
  const facts = parseK0sFacts([["cluster", "production"], ["data", "yes"], ...certificates]);
  if (facts === undefined) throw new Error("no facts");
  return facts;
}

test("the facts have the begin of each certificate", () => {
  expect(factsWith("ca", "etcd-certificate", "identity")).toMatchObject({
    caBegins: begins,
    certificatesBegin: begins,
    identity: { begins },
  });
});

test.each([
  [-2 * HOUR_MS, false, "outdated"],
  [-5_000, true, "valid"],
  [HOUR_MS, true, "valid"],
])(
  "%d ms after its begin, an identity counts: %s, and a kubeconfig is %s",
  (ms, counts, status) => {
    setClock(ms);
    expect(hasIdentity(factsWith("identity"))).toBe(counts);
    const server = "https://192.0.2.1:6443";
    const text = makeKubeconfig("k", server, { ca: CA, cert: CA, key: "k", expires: begins });
    expect(kubeconfigStatus(text, { server, caFingerprint: CA_FINGERPRINT })).toBe(status);
  },
);
