/** ClusterApi against a real HTTPS server at the endpoint. */
import { X509Certificate } from "node:crypto";
import type * as Net from "node:net";
import { ProviderError } from "../../../../../src/base/errors";
import { SecretValue } from "../../../../../src/base/wire";
import { withPulumiLifecycle } from "../../../../../src/provider/lifecycle/lifecycle";
import { clusterApiResource } from "../../../../../src/provider/resources/clusterApi/clusterApi";
import { identity, startApiServer } from "../../../clients/kube/apiServer";
import type { ApiServer } from "../../../clients/kube/apiServer";
import { contextWith } from "../../../clients/git/gitServers";

/** In the server's certificate. Nothing is sent there: a route leads to the stand-in. */
const ENDPOINT = "198.18.0.21";
const mockRoute = { port: 0 };
jest.mock("node:net", () => {
  const net = jest.requireActual<typeof Net>("node:net");
  const connect = (to: unknown): Net.Socket => {
    expect(to).toMatchObject({ host: "198.18.0.21", port: 6443 });
    return net.connect(mockRoute.port, "127.0.0.1");
  };
  return { ...net, connect };
});

const wanted = {
  cluster: "production",
  endpoint: ENDPOINT,
  caFingerprint: new X509Certificate(identity.ca).fingerprint256,
};

const READY = { status: "ready" };

let said: string[];
let api: ApiServer;
const access = { login: () => Promise.resolve(identity) };
const context = (workSeconds = 5) => ({ ...contextWith(access, said), workSeconds });

beforeEach(async () => {
  said = [];
  api = await startApiServer("kc1", ENDPOINT);
  api.answer = ({ path }) => [path === "/readyz" ? 200 : 404, "ok"];
  mockRoute.port = api.port;
});
afterEach(() => api.stop());
/** Nothing listens on that port. */
const withoutRoute = (): void => void (mockRoute.port = 1);

test("asks the API at its endpoint once, with our identity", async () => {
  expect(await clusterApiResource.observe(context(), wanted, READY)).toEqual(READY);
  expect(api.requests.map(({ path, user }) => [path, user])).toEqual([
    ["/readyz", "pulumi-microvm"],
  ]);
});

test("an API without a route is drift, said once, and an up fails", async () => {
  withoutRoute();
  expect(await clusterApiResource.observe(context(), wanted, undefined)).toBeUndefined();
  const seen = await clusterApiResource.observe(context(), wanted, READY);
  expect(seen).toEqual({ status: "unreachable" });
  expect(seen && clusterApiResource.drift(wanted, seen)).toEqual(["status"]);
  expect(said.join()).toMatch(/production: this machine cannot reach the API at 198.18.0.21:6443/);
  await expect(clusterApiResource.converge(context(1), wanted, seen, READY)).rejects.toThrow(
    /timed out while waiting for the API at 198.18.0.21:6443; last error: .*ECONNREFUSED/,
  );
});

test("a proxy that the plugin would use is an error, also for what is recorded", async () => {
  const proxy = { HTTPS_PROXY: "http://192.0.2.1:3128", NO_PROXY: "localhost" };
  const replaced = jest.replaceProperty(process, "env", { ...process.env, ...proxy });
  try {
    await expect(clusterApiResource.observe(context(), wanted, READY)).rejects.toThrow(
      /through the proxy in HTTPS_PROXY\n.*Add 198.18.0.21 to NO_PROXY/,
    );
    expect(api.requests).toEqual([]);
    process.env["NO_PROXY"] = ENDPOINT;
    expect(await clusterApiResource.observe(context(), wanted, READY)).toEqual(READY);
  } finally {
    replaced.restore();
  }
});

test("a preview without a route succeeds, and says what it shows", async () => {
  withoutRoute();
  const before = { inputs: wanted, state: { ...wanted, ...READY } };
  const outputs = await withPulumiLifecycle(clusterApiResource).update(
    context(),
    before,
    wanted,
    true,
  );
  expect(outputs).toMatchObject(READY);
  expect(said.join()).toContain(
    "this preview shows the recorded state of the objects in the cluster",
  );
});

test("a preview does not warn of the endpoint that its up creates", async () => {
  withoutRoute();
  const inputs = { ...wanted, endpoint: "198.18.0.20" };
  const before = { inputs, state: { ...inputs, ...READY } };
  await withPulumiLifecycle(clusterApiResource).update(context(), before, wanted, true);
  expect(said).toEqual([expect.stringContaining("waits until the API answers at 198.18.0.21")]);
});

test("controllers that drop packets are like an API without a route", async () => {
  const login = () => Promise.reject(new ProviderError("deadline", "production: timed out"));
  const silent = contextWith({ login }, said);
  expect(await clusterApiResource.observe(silent, wanted, READY)).toEqual({
    status: "unreachable",
  });
});

test("waits for an API that starts", async () => {
  let asked = 0;
  api.answer = () => [++asked < 2 ? 500 : 200, "ok"];
  expect(await clusterApiResource.converge(context(), wanted, undefined, undefined)).toEqual(READY);
  expect(asked).toBe(2);
});

test.each(["unreachable", "stopped"])(
  "an API that was %s gets a new connection",
  async (status) => {
    const away = { status, connection: "old" };
    expect(clusterApiResource.predict(wanted, away)).toMatchObject({
      ...away,
      ...READY,
      awaited: true,
    });
    const back = await clusterApiResource.converge(context(), wanted, READY, away);
    expect(back).toEqual({ ...READY, connection: expect.stringMatching(/^[\w-]{36}$/) });
    expect(await clusterApiResource.observe(context(), wanted, back)).toEqual(back);
    expect(await clusterApiResource.converge(context(), wanted, back, back)).toEqual(back);
  },
);

test("an API without etcd explains the errors of the plugin", async () => {
  api.answer = () => [500, "[+]ping ok\n[-]etcd failed: reason withheld"];
  expect(await clusterApiResource.observe(context(), wanted, READY)).toEqual({
    status: "unreachable",
  });
  expect(said.join()).toMatch(/etcd is down or has no quorum\n.*pulumi-microvm up -- --exclude/);
});

test("after the site has started the API again, the next refresh asks it", async () => {
  const recorded = { ...wanted, stopped: true };
  expect(await clusterApiResource.observe(context(), recorded, { status: "stopped" })).toEqual(
    READY,
  );
});

describe("changed settings", () => {
  const bound = withPulumiLifecycle(clusterApiResource);
  const STOPPED = { stopped: true };
  const first = { digests: { "gitops.settings": "1", ageKey: "1" } };
  const changed = { ...wanted, digests: new SecretValue({ "gitops.settings": "2", ageKey: "1" }) };

  test.each([
    ["is stopped", STOPPED, "stopped"],
    ["stops in this run", {}, "ready"],
  ])("are refused by the preview if the API %s", async (_, before, status) => {
    const stopping = context();
    const kc1 = { host: "hv1", role: "controller", running: false };
    Object.assign(stopping.pool.config, { cluster: { members: { kc1 } } });
    const [inputs, news] = [
      { ...wanted, ...first, ...before },
      { ...changed, ...STOPPED },
    ];
    expect(bound.diff({ status }, inputs, news, []).size).toBeGreaterThan(0);
    await expect(bound.update(stopping, { inputs, state: { status } }, news, true)).rejects.toThrow(
      /^gitops.settings cannot change while .*\n.*Remove running: false of kc1/,
    );
  });

  test("are an update if the site retains volumes, which that update does", () => {
    const retains = { retainsVolumes: true };
    const before = { ...wanted, ...first, ...retains };
    expect(bound.diff(READY, before, before, []).size).toBe(0);
    expect(bound.diff(READY, before, { ...changed, ...retains }, []).size).toBeGreaterThan(0);
  });

  test("are no change of a running API, nor after an upgrade", () => {
    expect(bound.diff(READY, { ...wanted, ...first }, changed, []).size).toBe(0);
    const [older, news] = [
      { ...wanted, ...STOPPED },
      { ...changed, ...STOPPED },
    ];
    expect(bound.diff({ status: "stopped" }, older, news, []).size).toBe(0);
  });
});

test("another CA at the endpoint is an error also for what is recorded", async () => {
  const other = { ...wanted, caFingerprint: "AB:CD" };
  await expect(clusterApiResource.observe(context(), other, READY)).rejects.toThrow(
    /its CA is .* not AB:CD: this is another cluster/,
  );
});
