/** What `recover` can read of the world, in the forms that its decisions take. */
import { parseVmMarks } from "../../../../../../src/recovery/contract/vmMarks";
import type { ClusterBackupName } from "../../../../../../src/backups/commands/cluster/lines";
import { sortByPvc } from "../../../../../../src/backups/commands/cluster/search";
import type { PvcFacts } from "../../../../../../src/recovery/commands/recover/pvcFacts";
import type { SurveyedHost } from "../../../../../../src/recovery/commands/recover/cluster/survey";
import type {
  RecordedSite,
  SiteReading,
} from "../../../../../../src/recovery/commands/recover/losses";
import type { SurveyedMember } from "../../../../../../src/recovery/provider/recover";
import { NODES, UNSTATED, VMS, listVms } from "./world";
import type { ClusterBackup, Host, State, Vm, VmName, World } from "./world";

/** The circumstances of one recovery. */
export interface View {
  world: World;
  /** Where the site places each VM. */
  places: Record<VmName, Host>;
  state: State | undefined;
  /** Otherwise, the owner has added --skip-unreadable. */
  isBucketOpen: boolean;
}

export const seconds = (time: number) => time / 1000;

export function readSite(view: View): Omit<SiteReading, "backups"> {
  const { world, places, state } = view;
  return {
    forgotten: world.hosts.filter(({ isForgotten }) => isForgotten).map(({ name }) => name),
    hosts: world.openHosts.map((host) => readHost(host, world.now)),
    vms: VMS.map((name) => ({ name, host: places[name].name, address: name })),
    members: VMS.map((name) => readMember(name, view)),
    marks: world.openHosts.flatMap(({ name: host, marks }) =>
      parseVmMarks(marks).map((mark) => ({ ...mark, host })),
    ),
    recorded: state && readState(state),
  };
}

const writtenAt = ({ stopped, filesCopied = 0 }: Partial<Vm>, now: number) =>
  Math.max(stopped ?? now, filesCopied);

function readHost(host: Host, now: number): SurveyedHost {
  const found = listVms(host).map(({ name, stopped, startsWithHost, ...vm }) => ({
    name,
    host: host.name,
    identity: vm.identity,
    // Only for the test that judges by times.
    born: seconds(Math.min(vm.filesMade, writtenAt({ ...vm, stopped }, now)) + host.skew),
    lastWrite: seconds(writtenAt({ ...vm, stopped }, now)),
    volumes: [{ key: `${name}.var`, image: "", isMissing: vm.isImageLost === true }],
    isRunning: stopped === undefined,
    isLive: stopped === undefined || startsWithHost,
    isKeptOff: stopped !== undefined && !startsWithHost,
  }));
  return {
    name: host.name,
    machineId: host.machineId,
    clockSeconds: seconds(now + host.skew),
    hasRecords: host.hasRecords,
    vms: Object.fromEntries(found.map(({ name, isRunning }) => [name, isRunning])),
    outdated: [],
    found,
  };
}

function readMember(name: VmName, { world, places }: View): SurveyedMember {
  const vm = places[name].vms[name];
  const role = name === "kc1" ? "controller" : "worker";
  const member = { name, address: name, host: places[name].name, role } as const;
  if (vm === undefined || vm.isImageLost) return { ...member, data: "no" };
  const isReachable = vm.stopped === undefined;
  return {
    ...member,
    data: "yes",
    caFingerprint: world.isOwn(vm) ? world.cluster.uid : vm.cluster?.uid,
    isReachable,
    answers: isReachable && role === "controller",
  };
}

function readState({ hosts, vms, uid }: State): RecordedSite {
  const site: RecordedSite = {
    hosts: {},
    vms: {},
    identities: {},
    controllers: ["kc1"],
    caFingerprint: uid,
  };
  for (const [name, machineId] of Object.entries(hosts)) {
    site.hosts[name] = { machineId, hasSameKey: true };
  }
  for (const [name, { host, identity }] of Object.entries(vms)) {
    site.vms[name] = host;
    site.identities[name] = { hosts: [host], identity };
  }
  return site;
}

export type ListedBackup = ClusterBackupName & { backup: ClusterBackup };

/** The newest first. */
export function listClusterBackups({ world, isBucketOpen }: View): ListedBackup[] {
  const onHosts = world.openHosts.flatMap(({ name: host, backups }) =>
    backups.map((backup) => ({ name: backup.name, host, backup })),
  );
  const inBucket = (isBucketOpen ? world.bucket : []).map((backup) => {
    const { uid, isRestored, began, marks } = backup.cluster;
    const identity = isRestored ? `${uid}.${seconds(began)}` : uid;
    return { name: backup.name, identity, marks: parseVmMarks(marks), backup };
  });
  return [...onHosts, ...inBucket].sort((a, b) => b.backup.made - a.backup.made);
}

/** The world must have the VMs and the cluster that the recovery will continue. */
export function readClaims(
  { world, isBucketOpen }: View,
  known: Pick<PvcFacts, "cluster" | "recovery">,
): PvcFacts {
  const isRead = known.cluster.state !== "not read";
  const waits = isRead ? [...world.cluster.waits] : [];
  const taken = waits.flatMap(([, { former }]) => former ?? []);
  const bound = isRead ? [...world.cluster.bound.values(), ...taken] : [];
  const exists = (name?: string) => world.directories().some(({ volume }) => volume === name);
  const unreadVms = NODES.filter((node) => world.vms[node].stopped !== undefined);
  return {
    ...known,
    volumes: bound.map((one) => {
      if (unreadVms.includes(one.node)) return { ...one, data: "unknown" };
      return { ...one, data: exists(one.name) ? "present" : "gone" };
    }),
    owed: waits.map(([pvc, { source, filled }]) => {
      const due = source.kind === "volume" ? source.volume : filled;
      return { pvc, source, ready: exists(due) ? due : undefined };
    }),
    workers: NODES.map((node) => ({ node, spareBytes: Infinity, takesAnyPod: true })),
    isLocal: () => true,
    directories: world
      .directories()
      .filter(({ node }) => !unreadVms.includes(node))
      .filter(({ volume }) => !bound.some(({ name }) => name === volume))
      .map(({ volume, node, writes }) => ({
        volume,
        node,
        vm: node,
        path: `/var/${volume}`,
        isEmpty: writes.length === 0,
        releasedFrom: isRead ? world.cluster.released.get(volume) : undefined,
      })),
    unreadVms,
    stated: [...world.git.keys()].filter((claim) => claim !== UNSTATED),
    snapshots: sortByPvc(isBucketOpen ? world.repository.listed : []),
    isBucketUnread: !isBucketOpen,
  };
}
