/** The site file as a draft: each default is filled in, and each reference is resolved. Pure. */
import { resolveCluster } from "./cluster/resolve";
import { isIndirect } from "./flakePath";
import type { Paths } from "./flakePath";
import { resolveGitOps } from "./gitops/resolve";
import { resolveHypervisor, resolveJumpHost } from "./hypervisor/resolve";
import { SSH } from "./hypervisor/schema";
import { read } from "./parse/keys";
import type { Place } from "./parse/place";
import { mapValue } from "./parse/value";
import { SITE } from "./schema";
import { resolveVms } from "./vm/resolve";
import { NETWORK } from "./vm/schema";

export type SiteDraft = ReturnType<typeof resolveSite>;

export function resolveSite(file: Place, paths: Paths) {
  const keys = read(SITE, file);
  const flake = keys.flake.value;
  const { agent, identityFiles, ...ssh } = read(SSH, file.at("ssh"));
  const hypervisors = file.at("hypervisors").names.map((name) => resolveHypervisor(file, name));
  const vms = resolveVms(file, hypervisors);
  const cluster = file.at("cluster").ifPresent((place) => resolveCluster(place, vms));
  const gitOps = file.at("gitops").ifPresent((place) => resolveGitOps(place, cluster, paths));
  const jumpHosts = file.at("ssh").at("jumpHosts").names;
  return {
    ...keys,
    ...ssh,
    flake: mapValue(keys.flake, paths.flake),
    credentials: { agent, identityFiles: mapValue(identityFiles, (all) => all.map(paths.file)) },
    cluster,
    gitOps: gitOps?.tree === undefined && gitOps?.seeds.length === 0 ? undefined : gitOps,
    /** What VMs inherit. Modules of hypervisors can read it too. */
    network: file.at("network").ifPresent((place) => read(NETWORK, place)),
    hypervisors,
    vms,
    origin: {
      file,
      /** Also if it has no tree and skips every seed. */
      gitOps,
      jumpHosts: jumpHosts.flatMap((name) => resolveJumpHost(file, name) ?? []),
      /** False if a fault in the file may hide a VM or its role. */
      knowsMembers: !file.at("vms").hasFaultBelow,
      /** Nix looks up the flake's name in its registry, but a directory has that name too. */
      looksLikeDirectory:
        flake !== undefined && isIndirect(flake) && paths.kindOf(paths.file(flake)) === "directory",
    },
  };
}
