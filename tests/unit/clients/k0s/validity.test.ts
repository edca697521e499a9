/** A certificate that was signed while a clock was ahead is not valid yet. */
import { X509Certificate } from "node:crypto";
import { parseGuestFacts } from "../../../../src/clients/host/facts/guestFacts";
import { parseK0sFacts } from "../../../../src/clients/host/facts/k0sFacts";
import type { K0sFacts } from "../../../../src/clients/host/facts/k0sFacts";
import { hasApiIdentity } from "../../../../src/clients/k0s/identity";
import { K0sGuest } from "../../../../src/clients/k0s/k0sGuest";
import { kubeconfigStatus, makeKubeconfig } from "../../../../src/clients/k0s/kubeconfig";
import { CA, CA_FINGERPRINT } from "../../../scripts/fakeK0s";
import { contextOf } from "../../provider/context";
import { guestFacts } from "../../../grpc/vmFacts";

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
    expect(hasApiIdentity(factsWith("identity"))).toBe(counts);
    const server = "https://192.0.2.1:6443";
    const text = makeKubeconfig("k", server, { ca: CA, cert: CA, key: "k", expires: begins });
    expect(kubeconfigStatus(text, { server, caFingerprint: CA_FINGERPRINT })).toBe(status);
  },
);

describe("the identity on a controller", () => {
  const inDays = (days: number): Date => new Date(Date.now() + days * 24 * HOUR_MS);
  const valid = { begins: inDays(-1), expires: inDays(61) };
  const future = { begins: inDays(1), expires: inDays(366) };

  /** Returns the scripts that have run. */
  async function ensure(before: K0sFacts["identity"], after = valid): Promise<string[]> {
    const context = contextOf("urn");
    const host = context.pool.guest("h", { name: "kc1", address: "192.0.2.21" });
    const guest = parseGuestFacts("kc1", guestFacts({}), 1);
    const having = (identity: typeof before) => ({ ...guest, k0s: { ...factsWith(), identity } });
    jest.spyOn(host, "read").mockResolvedValue(having(before));
    const operate = jest.spyOn(host, "operate").mockResolvedValue(having(after));
    await new K0sGuest(host).ensureIdentity(context);
    return operate.mock.calls.map(([, { script }]) => script);
  }

  test("stays while it is valid for 60 more days", async () => {
    expect(await ensure(valid)).toEqual([]);
  });

  test.each([
    ["is missing", undefined],
    ["is not valid yet", future],
    ["expires soon", { ...valid, expires: inDays(59) }],
  ])("is renewed if it %s", async (_, identity) => {
    expect(await ensure(identity)).toEqual(["k0s-identity"]);
  });

  test("is refused if the new one is not valid yet either", async () => {
    await expect(ensure(future, future)).rejects.toThrow("kc1: its clock is ahead");
  });
});
