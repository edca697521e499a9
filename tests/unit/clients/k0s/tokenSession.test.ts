/** A process that only reads does not wait for a login to a controller before it asks the API. */
import { X509Certificate } from "node:crypto";
import { NoAnswerCache } from "../../../../src/base/silences";
import { ClusterClient } from "../../../../src/clients/k0s/access";
import { ADMIN_GRANT } from "../../../../src/clients/k0s/adminAccount";
import { makeKubeconfig } from "../../../../src/clients/k0s/kubeconfig";
import { clusterConfigSchema } from "../../../../src/contract/resources/config";
import { CA as OTHER_CA } from "../../../scripts/fakeK0s";
import { EMPTY, GuestStandIn } from "../../provider/clusterStandIns";
import { contextOf } from "../../provider/context";
import { identity, startApiServer } from "../kube/apiServer";
import type { ApiServer } from "../kube/apiServer";

const ADDRESS = "198.18.0.21";
const PATH = "/api/v1/namespaces/default";
const FINGERPRINT = new X509Certificate(identity.ca).fingerprint256;
const config = clusterConfigSchema.parse({
  name: "production",
  members: { kc1: { host: "hv1", address: ADDRESS, role: "controller" } },
  drain: {},
});

let server: ApiServer;
let access: ClusterClient;
let isChanging: boolean;
let grant: object;
let endLogin: () => void;
let guest: GuestStandIn;

beforeEach(async () => {
  server = await startApiServer("kc1", ADDRESS, "server", "valid");
  server.answer = () => [200, { metadata: {}, ...grant }];
  [isChanging, grant] = [false, ADMIN_GRANT];
  const login = new Promise<void>((resolve) => (endLogin = resolve));
  guest = new GuestStandIn("kc1", { ...EMPTY, hasData: true });
  guest.readIdentity = () => login.then(() => ({ hasData: true, identity }));
  const hosts = { guest: () => guest, stream: open, closed: () => undefined };
  access = new ClusterClient(hosts, config, new NoAnswerCache(() => !isChanging));
});
afterEach(async () => {
  endLogin();
  access.close();
  await server.stop();
});

const open = () => server.endpoint.open(contextOf("urn"), 6443);
const bind = (token: string, ca = identity.ca) =>
  access.bind(FINGERPRINT, makeKubeconfig("production", "https://api", { ca, token }));
const read = () => access.objects(contextOf("urn")).get(PATH);
const readers = () => server.requests.filter(({ path }) => path === PATH).map(({ user }) => user);

test("reads with the token while the login lasts, also those that began before", async () => {
  const early = read();
  bind("valid");
  await Promise.all([early, read()]);
  await read();
  expect(readers()).toEqual(["token", "token", "token"]);
  expect(server.requests).toHaveLength(4);
});

test("uses the identity from the first change on", async () => {
  bind("valid");
  await read();
  isChanging = true;
  endLogin();
  await read();
  expect(readers()).toEqual(["token", expect.not.stringContaining("token")]);
});

test.each([
  ["is revoked", "revoked", identity.ca, ADMIN_GRANT],
  ["is for another CA", "valid", OTHER_CA, ADMIN_GRANT],
  ["has another role", "valid", identity.ca, { ...ADMIN_GRANT, roleRef: { name: "view" } }],
])("uses the identity if the kubeconfig %s", async (_name, token, ca, binding) => {
  grant = binding;
  bind(token, ca);
  endLogin();
  for (let count = 0; count < 5; count++) await read();
  expect(readers()).toEqual(Array(5).fill(expect.not.stringContaining("token")));
});

test("repeats a read with the identity if the token is revoked later", async () => {
  bind("valid");
  await read();
  server.answer = ({ user }) => (user === "token" ? [401, {}] : [200, { metadata: {} }]);
  endLogin();
  await read();
  await read();
  expect(readers().map((user) => user === "token")).toEqual([true, true, false, false]);
});

test("a preview fails like its up if no controller gives the identity", async () => {
  const refusal = new Promise<void>((resolve) => (endLogin = resolve));
  guest.readIdentity = () => refusal.then(() => ({ hasData: true, identity: undefined }));
  bind("valid");
  await read();
  endLogin();
  await expect(access.identity(contextOf("urn"))).rejects.toThrow("it has no identity");
  await expect(read()).rejects.toThrow("it has no identity");
});

test("closing ends the login that the token has made needless", async () => {
  const readIdentity = jest.spyOn(guest, "readIdentity");
  bind("valid");
  await read();
  access.close();
  expect(readIdentity.mock.calls).toMatchObject([[{ signal: { aborted: true } }]]);
});
