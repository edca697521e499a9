/** Which directory `purge` and `reattach` take. tests/scripts/volumeDirectories has the guest. */
import { contactGuest } from "../../../../../src/observation/guests";
import { purgeDirectory } from "../../../../../src/commands/erase/purge";
import { findAdoption } from "../../../../../src/pvcs/commands/reattach/adoption";
import { readRecoveryRecord } from "../../../../../src/recovery/observation/record";
import { MEMBERS, clusterWith } from "../../../clients/apps/objects";

jest.mock("../../../../../src/recovery/observation/record");
jest.mock("../../../../../src/observation/guests");

const UID = "00000001-0000-0000-0000-000000000000";
const NAME = `pvc-${UID}`;
const CLAIM = { namespace: "shop", name: "db" };
const FOUND = `directory\t${btoa(`/var/${NAME}`)}\tfiles\t\t8\t1000`;
const claimIn = (phase: string, volumeName = "") => ({
  "/api/v1/persistentvolumeclaims": [
    { metadata: { ...CLAIM, uid: UID }, spec: { volumeName }, status: { phase } },
  ],
});

function siteWith({ lists = {}, searches = [[FOUND], [FOUND]], isInRecovery = false }) {
  jest.mocked(contactGuest).mockResolvedValue({ k0s: {} });
  jest.mocked(readRecoveryRecord).mockResolvedValue(isInRecovery ? { claims: [] } : undefined);
  const { objects } = clusterWith(lists);
  const config = { name: "prod", members: { kw1: MEMBERS.kw1 } };
  const erase = jest.fn(() => []);
  const transfer = (_: unknown, script: string) =>
    Promise.resolve(script === "volume-directories" ? searches.shift() : erase());
  const pool = {
    config: { cluster: config },
    closed: () => undefined,
    cluster: () => ({ config, objects: () => objects }),
    guest: () => ({ transfer }),
  };
  const context = {
    pool,
    urn: "urn:pulumi:prod::site::t::n",
    signal: new AbortController().signal,
  };
  const during = (_: string, work: () => unknown) => work();
  const terminal = { print: jest.fn(), note: jest.fn(), during };
  const purge = (confirm = NAME) => purgeDirectory(terminal, context, NAME, { confirm });
  return { context, erase, purge };
}

test("purge erases a directory only after its name was confirmed", async () => {
  const refused = siteWith({});
  await expect(refused.purge("other")).rejects.toThrow(NAME);
  expect(refused.erase).not.toHaveBeenCalled();
  const { purge, erase } = siteWith({});
  await purge();
  expect(erase).toHaveBeenCalledTimes(1);
});

test.each([
  ["whose volume is being made", { lists: claimIn("Pending") }, "no member has such"],
  ["that a PVC names", { lists: claimIn("Lost", NAME) }, "data of the PVC shop/db"],
  ["during a recovery", { isInRecovery: true }, "a recovery has not ended"],
  ["that has a twin", { searches: [[FOUND, FOUND]] }, "several directories"],
  ["that a volume has taken since the question", { searches: [[FOUND], []] }, "has changed"],
])("purge keeps a directory %s", async (_, given, says) => {
  const { purge, erase } = siteWith(given);
  await expect(purge()).rejects.toThrow(says);
  expect(erase).not.toHaveBeenCalled();
});

test("reattach needs the claim of a directory, unless a claim names it", async () => {
  const { context } = siteWith({});
  const adoption = { claim: CLAIM, volume: NAME, node: "kw1" };
  await expect(findAdoption(context, NAME, undefined)).rejects.toThrow("does not know the PVC");
  expect(await findAdoption(context, NAME, CLAIM)).toMatchObject(adoption);
  const interrupted = siteWith({ lists: claimIn("Lost", NAME) }).context;
  expect(await findAdoption(interrupted, "shop/db", undefined)).toMatchObject(adoption);
});
