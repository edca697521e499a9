/** A k0s cluster in the lab's guests: its site, and what a scenario reads and breaks of it. */
import { X509Certificate } from "node:crypto";
import { z } from "zod";
import { awaitBuilt, on, until } from "./lab";
import type { SiteCopy } from "./site";

export interface Shape {
  controllers: number;
  workers: number;
}

/** The others are on hv1. */
const ON_HV2 = ["c2", "w2", "w3"];

/** Of a member, such as `c1`. A hypervisor is its own. */
export const hypervisorOf = (machine: string): string =>
  machine === "hv2" || ON_HV2.includes(machine) ? "hv2" : "hv1";

/** c1 at 198.18.0.51, and so on. */
export const CONTROLLER_ADDRESS = (number: number): string => `198.18.0.${50 + number}`;
/** w1 at 198.18.0.61, and so on. */
export const WORKER_ADDRESS = (number: number): string => `198.18.0.${60 + number}`;

/** VMs of the shape that are not members, and those that the site does not have. */
export interface Except {
  plain?: string[];
  without?: string[];
}

/**
 * Changes of the lab's site for `SiteCopy`: only these VMs, c1 to cN and w1 to wN, with a volume
 * for /var. The volumes are deleted with their VMs.
 */
export function clusterSite(
  { controllers, workers }: Shape,
  { plain = [], without = [] }: Except = {},
): Record<string, unknown> {
  const members = [
    ...numbered(controllers, (number) => member("c", number, CONTROLLER_ADDRESS(number))),
    ...numbered(workers, (number) => member("w", number, WORKER_ADDRESS(number))),
  ];
  return {
    cluster: {
      name: "lab",
      k0sVersion: "1.36",
      // Required with more than one controller.
      ...(controllers > 1 && { api: { endpoint: CONTROLLER_ADDRESS(1) } }),
    },
    // Nodes are simulated, and are Ready without a pod network.
    gitops: { seeds: { cilium: { skip: true } } },
    vms: Object.fromEntries(members),
    ...Object.fromEntries(plain.map((name) => [`vms.${name}.role`, undefined])),
    ...Object.fromEntries(without.map((name) => [`vms.${name}`, undefined])),
  };
}

/** Changes that give each of these VMs the same value. */
export const each = (
  names: readonly string[],
  key: string,
  value: unknown,
): Record<string, unknown> =>
  Object.fromEntries(names.map((name) => [`vms.${name}.${key}`, value]));

/** Changes that remove the cluster of such a site. */
export const NO_CLUSTER = { cluster: undefined, gitops: undefined };

/** The error of an `up` after all controllers have lost their data. */
export const NO_DATA = /no controller (of lab )?has data|no controller of the cluster answers/;

const numbered = <T>(count: number, of: (number: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => of(index + 1));

function member(prefix: "c" | "w", number: number, ip: string): [string, object] {
  const name = `${prefix}${number}`;
  const isController = prefix === "c";
  const size = isController ? "512MiB" : "64MiB";
  return [
    name,
    {
      hypervisor: hypervisorOf(name),
      role: isController ? "controller" : "worker",
      vcpu: 1,
      memory: "256MiB",
      ip,
      mac: `02:00:00:00:00:${ip.split(".")[3] ?? ""}`,
      volumes: { var: { size, mountPoint: "/var", onDelete: "delete" } },
    },
  ];
}

/** For a file whose tests have a cluster. The stack begins empty, or with these changes. */
export function useCluster(site: SiteCopy, changes?: Record<string, unknown>): void {
  awaitBuilt("k0s");
  beforeAll(() => (changes === undefined ? site.use() : site.converge(changes)));
  afterAll(() => site.release());
}

/** kubectl as administrator, on a controller. Rare garbage collections make its start cheaper. */
export function kubectl(controller: string, words: string): Promise<string> {
  return on(controller, `GOGC=400 k0s kubectl ${words}`);
}

const nodeList = z.object({
  items: z.array(
    z.object({
      metadata: z.object({ name: z.string() }),
      status: z.object({
        conditions: z.array(z.object({ type: z.string(), status: z.string() })).optional(),
      }),
    }),
  ),
});

/** Node -> status of its condition Ready. */
export async function nodes(controller: string): Promise<Record<string, string>> {
  const { items } = nodeList.parse(JSON.parse(await kubectl(controller, "get nodes -o json")));
  return Object.fromEntries(
    items.map(({ metadata, status }) => [
      metadata.name,
      status.conditions?.find(({ type }) => type === "Ready")?.status ?? "none",
    ]),
  );
}

/** Waits until the cluster has exactly these nodes, and all are Ready. */
export async function awaitNodes(controller: string, names: string[], seconds = 60): Promise<void> {
  const wanted = JSON.stringify(Object.fromEntries([...names].sort().map((n) => [n, "True"])));
  await until(`nodes ${names.join(", ")} to be Ready`, seconds, async () => {
    const found = await nodes(controller);
    const sorted = JSON.stringify(Object.fromEntries(Object.entries(found).sort()));
    return sorted === wanted ? true : Promise.reject(new Error(sorted));
  });
}

/** Waits until k0s of a controller or worker answers. */
export async function awaitK0sStatus(machine: string, seconds = 90): Promise<void> {
  // `status` of a worker can block.
  await until(`k0s of ${machine}`, seconds, () => on(machine, "timeout -s KILL 5 k0s status"));
}

/** The minor version in the unit of k0s, as the guest has loaded it. */
async function versionOf(member: string): Promise<number> {
  const command = await on(member, "systemctl show --property=ExecStart --value k0s");
  return Number(/-k0s-1\.(\d+)\./.exec(command)?.[1]);
}

export const versions = (names: readonly string[]): Promise<number[]> =>
  Promise.all(names.map(versionOf));

/** The names of the backups that hv1 keeps. */
export async function keptBackups(): Promise<string[]> {
  const directory = "/var/lib/pulumi-microvm/backups/lab";
  const names = await on("hv1", `ls ${directory} 2>/dev/null || true`);
  return names.split("\n").filter((name) => name !== "");
}

/** From when to when a member was down last, in seconds since 1970. */
export interface Downtime {
  name: string;
  from: number;
  to: number;
}

/**
 * By the journals: from the end of k0s, or of its VM, to a controller's API server or a worker's
 * node that is ready. Sorted by their beginnings.
 */
export async function downtimes(names: readonly string[]): Promise<Downtime[]> {
  const all = await Promise.all(
    names.map(async (name): Promise<Downtime> => {
      const host = hypervisorOf(name);
      const ended = await on(
        name,
        'date -d "$(systemctl show k0s --property=InactiveEnterTimestamp --value ' +
          '--timestamp=us)" +%s.%N',
      );
      // Neither a guest that was started anew nor a unit that was unloaded knows when it ended.
      const stopped = await on(
        host,
        `journalctl -q -u microvm@${name} -o short-unix | grep 'Stopped microvm@' | tail -n 1`,
      );
      const from = Math.max(Number(ended), Number(stopped.split(" ")[0]));
      const ready = name.startsWith("c") ? "APIServer is ready" : "the node is Ready";
      const log = await on(name, `journalctl -q -b -u k0s -o short-unix | grep '${ready}'`);
      const times = log.split("\n").map((line) => Number(line.split(" ")[0]));
      return { name, from, to: times.find((time) => time > from) ?? Infinity };
    }),
  );
  return all.sort((a, b) => a.from - b.from);
}

/** The most members that were down at the same time. */
export function mostDown(spans: readonly Downtime[]): number {
  const at = (time: number): number =>
    spans.filter(({ from, to }) => from <= time && time < to).length;
  return Math.max(...spans.map(({ from }) => at(from)));
}

const memberList = z.object({ members: z.record(z.string(), z.string()) });

/** etcd's members, learners and members that have not started included: name -> peer URL. */
export async function etcdMembers(controller: string): Promise<Record<string, string>> {
  return memberList.parse(JSON.parse(await on(controller, "k0s etcd member-list"))).members;
}

const etcdMemberList = z.object({
  items: z.array(
    z.object({
      metadata: z.object({ name: z.string() }),
      status: z
        .object({
          memberID: z.string(),
          conditions: z.array(z.object({ type: z.string(), status: z.string() })),
        })
        .optional(),
    }),
  ),
});

export interface EtcdMember {
  id: string;
  joined: string;
}

/** The EtcdMember objects by name. One that left stays, with `joined` False. */
export async function etcdMemberObjects(controller: string): Promise<Record<string, EtcdMember>> {
  const text = await kubectl(controller, "get etcdmembers -o json");
  return Object.fromEntries(
    etcdMemberList.parse(JSON.parse(text)).items.map(({ metadata, status }) => [
      metadata.name,
      {
        id: status?.memberID ?? "",
        joined: status?.conditions.find(({ type }) => type === "Joined")?.status ?? "",
      },
    ]),
  );
}

/** The members that a cluster must have. `ca`: the fingerprint of its CA. */
export interface Membership {
  controllers: string[];
  workers: string[];
  ca: string;
}

/** etcd, the API's objects and the nodes have exactly these members, of the one cluster. */
export async function expectMembers(by: string, expected: Membership): Promise<void> {
  const { controllers, workers, ca } = expected;
  expect(Object.keys(await etcdMembers(by)).sort()).toEqual(controllers);
  const objects = Object.entries(await etcdMemberObjects(by));
  expect(objects.map(([name, { joined }]) => [name, joined]).sort()).toEqual(
    controllers.map((name) => [name, "True"]),
  );
  expect(await nodes(by)).toEqual(Object.fromEntries(workers.map((name) => [name, "True"])));
  expect(await caFingerprint(by)).toBe(ca);
}

/** No token of a join is left in the cluster. */
export async function expectNoTokens(by: string): Promise<void> {
  for (const role of ["worker", "controller"]) {
    expect(await on(by, `k0s token list --role ${role}`)).toBe("No k0s join tokens found");
  }
}

/** How often k0s of a guest was started to found a cluster, by the journal of its unit. */
export async function foundings(machine: string): Promise<number> {
  const text = await on(machine, "journalctl -q -m -u k0s -o cat");
  return text.split("\n").filter((line) => line.startsWith("k0s starts: it creates")).length;
}

/** SHA-256 of the CA's certificate, as the site's `caFingerprint` has it: AB:CD:... */
export async function caFingerprint(controller: string): Promise<string> {
  const certificate = await on(controller, "cat /var/lib/k0s/pki/ca.crt");
  return new X509Certificate(certificate).fingerprint256;
}

/** Like the loss of a member's disk, while its VM runs: k0s stops, and its data is gone. */
export async function wipeData(machine: string): Promise<void> {
  await on(machine, "systemctl stop k0s; find /var/lib/k0s -mindepth 1 -delete");
}

/** The loss of a disk, while its VM is off: the image has a new, empty file system. */
export async function loseDisk(host: string, vm: string): Promise<void> {
  const image = `/var/lib/microvms/${vm}/var.img`;
  await on(
    host,
    `systemctl stop microvm@${vm} &&
     label=$(blkid -o value -s LABEL ${image}) && uuid=$(blkid -o value -s UUID ${image}) &&
     mkfs.ext4 -q -F -L "$label" -U "$uuid" ${image} && systemctl start microvm@${vm}`,
  );
}

/** Names of the programs of k0s that run in guests of a host. */
export async function programsOfGuests(host: string): Promise<string[]> {
  const text = await on(host, "ps -eo comm=");
  const names = /^(k0s|etcd|kube-|kwok)/;
  return text
    .split("\n")
    .filter((name) => names.test(name))
    .sort();
}
