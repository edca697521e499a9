/** The site file as a draft: each default is filled in, and each reference is resolved. Pure. */
import type { NumberedCluster } from "../temporaryClusters/contract";
import { familyIp } from "../contract/ip";
import { resolveCluster } from "./cluster/resolve";
import { TEMPORARY_CLUSTER_KEYS } from "../temporaryClusters/site/schema";
import { isIndirectFlakeRef } from "./flakePath";
import type { Paths } from "./flakePath";
import { resolveGitOpsDraft } from "./gitops/resolve";
import { resolveHypervisor, resolveJumpHost } from "./hypervisor/resolve";
import { SSH_SITE_KEYS } from "./hypervisor/schema";
import { resolveHostNetworks } from "./network/host";
import { resolveNamedNetwork } from "./network/named";
import { NETWORK } from "./network/schema";
import { read } from "./parse/keys";
import type { Cursor } from "./parse/place";
import { optionalInModel, mapValue } from "./parse/value";
import { TOP_LEVEL_SITE_KEYS } from "./schema";
import { expandVmCounts } from "./vm/count";
import { resolveVms } from "./vm/resolve";

export type SiteDraft = ReturnType<typeof resolveSiteDraft>;

/**
 * Reads each section of a file that has passed the schema. `copy`: the temporary cluster that it is
 * for.
 */
export function resolveSiteDraft(file: Cursor, paths: Paths, copy?: NumberedCluster) {
  const keys = read(TOP_LEVEL_SITE_KEYS, file);
  const flake = keys.flake.value;
  const { agent, identityFiles, ...ssh } = read(SSH_SITE_KEYS, file.at("ssh"));
  const networks = file
    .at("networks")
    .names.map((name) => resolveNamedNetwork(file.at("networks").at(name), name));
  const { members, issues: countIssues } = expandVmCounts(file.at("vms"));
  const vms = resolveVms(file, members, networks);
  const hypervisors = file
    .at("hypervisors")
    .names.map((name) =>
      resolveHypervisor(file, name, resolveHostNetworks(file, name, networks, vms)),
    );
  const copies = file.at("copies").ifPresent((place) => read(TEMPORARY_CLUSTER_KEYS, place));
  const count = copies?.count.value ?? 1;
  const cluster = file
    .at("cluster")
    .ifPresent((place) => resolveCluster(place, vms, hypervisors, !file.at("copies").isStated));
  const gitOps = file.at("gitops").ifPresent((place) => resolveGitOpsDraft(place, cluster, paths));
  const jumpHosts = file.at("ssh").at("jumpHosts").names;
  return {
    ...keys,
    ...ssh,
    flake: mapValue(keys.flake, paths.flake),
    onDestroy: optionalInModel(mapValue(keys.onDestroy, (stated) => (copy ? "erase" : stated))),
    copies,
    /** Only if the site was loaded for the stack of a temporary cluster. */
    copy,
    credentials: { agent, identityFiles: mapValue(identityFiles, (all) => all.map(paths.file)) },
    cluster,
    gitOps: gitOps?.tree === undefined && gitOps?.seeds.length === 0 ? undefined : gitOps,
    /** What VMs in the LAN inherit, for IPv4. Modules of hypervisors can read it too. */
    network: file.at("network").ifPresent(resolveLan),
    hypervisors,
    vms,
    origin: {
      file,
      networks,
      countIssues,
      /** The stacks that are deployed from this file, with the words that messages need. */
      stacks: {
        count,
        vmsText: count === 1 ? "its VMs" : `the VMs of ${count} temporary clusters`,
        fewerRemedy: count === 1 ? "" : "lower copies.count, ",
        canForwardPorts: copies === undefined,
        /** The settings of which each stack gets its own address. */
        addressSettings: file.at("copies").at("addresses"),
        addresses: copies?.addresses.value ?? {},
      },
      /** Also if it has no tree and skips every seed. */
      gitOps,
      jumpHosts: jumpHosts.flatMap((name) => resolveJumpHost(file, name) ?? []),
      /** False if a fault in the file may hide a VM or its role. */
      knowsMembers: !file.at("vms").hasFaultBelow && countIssues.length === 0,
      /** Nix looks up the flake's name in its registry, but a directory has that name too. */
      looksLikeDirectory:
        flake !== undefined &&
        isIndirectFlakeRef(flake) &&
        paths.kindOf(paths.file(flake)) === "directory",
    },
  };
}

function resolveLan(place: Cursor) {
  const { cidr, gateway, nameservers } = read(NETWORK, place);
  const ipv4 = (all: string[]): string | undefined => familyIp(all, 4);
  return { cidr: mapValue(cidr, ipv4), gateway: mapValue(gateway, ipv4), nameservers };
}
