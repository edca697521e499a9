/** A backup on request: only a new one counts. */
import { backUpCluster } from "../../../../src/backups/provider/backups";
import { clusterConfigSchema } from "../../../../src/contract/resources/config";
import { K0sGuest } from "../../../../src/clients/k0s/k0sGuest";
import { parseGuestFacts } from "../../../../src/clients/host/facts/guestFacts";
import { listOn, listBackups } from "../../../../src/backups/observation/clusterBackups";
import type { BackupHosts } from "../../../../src/backups/observation/clusterBackups";
import { guestFacts } from "../../../grpc/vmFacts";
import { contextOf } from "../../provider/context";
import { EMPTY, GuestStandIn } from "../../provider/clusterStandIns";

const nameOf = (day: number): string => `202612${day}T000000Z.tar.gz.age`;
const config = clusterConfigSchema.parse({
  name: "production",
  drain: {},
  members: { kc1: { host: "hv1", address: "192.0.2.21", role: "controller" } },
  backup: { recipients: ["age1a"], keep: 1 },
});

/** hv1 keeps the newest one. The clock of kc1 says which day it is. */
function poolOf(kept: number, today: number, shared: number[] = []): BackupHosts {
  const guest = new GuestStandIn("kc1", EMPTY);
  guest.after = () => shared.push(today);
  const line = (where: string) => (day: number) => `backup\t${nameOf(day)}\t9\t${where}`;
  const host = {
    read: () => Promise.resolve({ machineId: "" }),
    operate: () => {
      kept = Math.max(kept, ...shared.splice(0));
      return Promise.resolve();
    },
    ask: () => Promise.resolve([line("kept")(kept), ...shared.map(line("shared"))]),
    transfer: () => Promise.resolve([]),
  };
  return {
    cluster: () => ({ config, survivor: () => Promise.resolve(guest) }),
    get: () => host,
    names: () => ["hv1"],
    closed: () => undefined,
  };
}

test("other names of a host are not backups: they can be paths, or control terminals", async () => {
  const strange = ["../../x", "\u001b[2J01210T000000Z.tar.gz.age", `${nameOf(11)}/x`, nameOf(10)];
  const lines = strange.map((name) => `backup\t${name}\t9\tkept`);
  const pool = poolOf(10, 10);
  const host = { ...pool.get("hv1"), ask: () => Promise.resolve(lines) };
  const found = await listOn({ ...pool, get: () => host }, contextOf("urn"), "hv1");
  expect(found.map(({ name }) => name)).toEqual([nameOf(10)]);
});

test("a hypervisor in maintenance may have more backups, unlike a forgotten one", async () => {
  const closed = new Map([
    ["hv2", "in maintenance"],
    ["hv3", "forgotten"],
  ]);
  const pool: BackupHosts = {
    ...poolOf(10, 10),
    names: () => ["hv1", ...closed.keys()],
    closed: (host) => closed.get(host),
  };
  const { backups, unread } = await listBackups(pool, contextOf("urn"));
  expect(backups.map(({ hosts }) => hosts)).toEqual([["hv1"]]);
  expect([...unread]).toEqual([["hv2", "in maintenance"]]);
});

test("the new backup is reported", async () => {
  const made = await backUpCluster(poolOf(10, 12, [11]), contextOf("urn"));
  expect(made).toMatchObject({ name: nameOf(12), hosts: ["hv1"] });
});

test.each([
  ["a kept one", poolOf(10, 9)],
  ["a scheduled one that is collected with it", poolOf(10, 9, [11])],
])("%s is not reported as the new one, whose VM has a wrong clock", async (_, pool) => {
  await expect(backUpCluster(pool, contextOf("urn"))).rejects.toThrow(
    /hv1 has not kept the backup that kc1 has made\n +Compare their clocks/,
  );
});

test("the guest gets the keys without their comments, which can have commas", async () => {
  const context = contextOf("urn");
  const host = context.pool.guest("h", { name: "kc1", address: "192.0.2.21" });
  const lines = guestFacts({ k0s: { role: "controller", cluster: "production" } });
  const facts = parseGuestFacts("kc1", lines, 1);
  jest.spyOn(host, "read").mockResolvedValue(facts);
  const operate = jest.spyOn(host, "operate").mockResolvedValue(facts);
  await new K0sGuest(host).backUp(context, ["age1a", "ssh-ed25519 AAAA Ana, laptop"]);
  expect(operate.mock.calls[0]?.[1].parameters).toEqual({ recipients: "age1a,ssh-ed25519 AAAA" });
});
