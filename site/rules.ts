/** The rules that look at several values together. Pure: a draft in, issues out. */
import { checkCapacity } from "./hypervisor/rules";
import { checkCluster } from "./cluster/rules";
import type { Declared, HopDraft, HypervisorDraft, SiteDraft, VmDraft } from "./draft";
import { checkGitOps } from "./gitops/rules";
import { checkMachine } from "./vm/rules";
import { checkMounts } from "./mountRules";
import { isHostOf, parseCidr, parseIp } from "./parse/network";
import { checkRenames } from "./renameRules";
import { suggestion } from "./parse/issues";
import type { Issue } from "./parse/issues";
import { checkUniqueness } from "./uniqueness";
import { required } from "./parse/value";
import type { Value } from "./parse/value";

/** Every issue that the schema cannot see, each once: a profile's issue is found in each VM. */
export function checkRules(site: SiteDraft): Issue[] {
  const all = issuesOf(site).map(
    (issue) => [JSON.stringify([issue.path, issue.what]), issue] as const,
  );
  return [...new Map(all).values()];
}

function issuesOf(site: SiteDraft): Issue[] {
  return [
    ...required(site.flake, "text"),
    ...checkFlake(site),
    ...required(site.hypervisorMap, "a map"),
    ...checkJumpHosts(site),
    ...site.hypervisors.flatMap((hypervisor) => checkHypervisor(site, hypervisor)),
    ...site.vms.flatMap((vm) => [
      ...required(vm.hypervisor, "text"),
      ...required(vm.ip, "text"),
      ...required(vm.mac, "text"),
      ...(site.hypervisorMap.value === undefined
        ? []
        : reference(vm.hypervisor, "hypervisor", site.declared.hypervisors)),
      ...reference(vm.profile, "profile", site.declared.profiles),
      ...vm.shares.flatMap(({ path, source, mountPoint }) => [
        ...required({ ...source, path: [...path, "source"] }, "text"),
        ...required({ ...mountPoint, path: [...path, "mountPoint"] }, "text"),
      ]),
      ...checkRemovals(vm),
      ...checkMachine(vm),
      ...checkMounts(vm),
    ]),
    ...checkUniqueness(site),
    ...checkRenames(site),
    ...checkCapacity(site),
    ...checkCluster(site),
    ...checkGitOps(site),
  ];
}

function reference({ path, value }: Value<string>, kind: string, declared: Declared): Issue[] {
  if (value === undefined || declared.has(value)) return [];
  const remedy = suggestion(value, declared.names);
  return [{ path, code: "unknown-reference", what: `there is no ${kind} ${value}`, remedy }];
}

function checkFlake({ flake: { path, value }, looksLikeDirectory }: SiteDraft): Issue[] {
  if (value === undefined || !looksLikeDirectory) return [];
  const what = `Nix looks up ${value} in its registry, not beside this file`;
  return [{ path, code: "malformed", what, remedy: `write ./${value}` }];
}

function checkRemovals({ idleRemovals }: VmDraft): Issue[] {
  return idleRemovals.map(({ path, name, known }) => ({
    path,
    code: "unknown-reference",
    what: `is null, but the profile has no ${name} to remove`,
    remedy: suggestion(name, known),
  }));
}

function checkHop({ declared }: SiteDraft, { address, hostKey, jumpHost }: HopDraft): Issue[] {
  return [
    ...required(address, "text"),
    ...required(hostKey, "text"),
    ...reference(jumpHost, "jump host", declared.jumpHosts),
  ];
}

function checkJumpHosts(site: SiteDraft): Issue[] {
  return site.jumpHosts.flatMap((hop) => {
    const loop: Issue = {
      path: hop.jumpHost.path,
      code: "loop",
      what: "the jump hosts form a loop",
      remedy: "remove one jumpHost",
    };
    return [...checkHop(site, hop), ...(isLoop(site, hop.name) ? [loop] : [])];
  });
}

function isLoop({ jumpHosts }: SiteDraft, start: string): boolean {
  const seen = new Set<string>();
  const next = (name: string): string | undefined =>
    jumpHosts.find((hop) => hop.name === name)?.jumpHost.value;
  for (let name: string | undefined = start; name !== undefined; name = next(name)) {
    if (seen.has(name)) return name === start;
    seen.add(name);
  }
  return false;
}

function checkHypervisor(site: SiteDraft, { endpoint, nic, hostIp }: HypervisorDraft): Issue[] {
  const issues = [
    ...checkHop(site, endpoint),
    ...required(nic, "text"),
    ...required(hostIp, "text"),
  ];
  const network = parseCidr(hostIp.value ?? "");
  const ip = parseIp(hostIp.value?.split("/")[0] ?? "");
  if (network === undefined || ip === undefined || isHostOf(network, ip)) return issues;
  const what = "is the network or broadcast address";
  const remedy = "write the host's own address: 192.0.2.11/24";
  return [...issues, { path: hostIp.path, code: "network", what, remedy }];
}
