/** Rules about a site with `copies`. Pure. */
import { pulumiCommand } from "../../contract/commands";
import { temporaryStackName } from "../contract/stackNames";
import type { NumberedCluster } from "../contract/stackNames";
import { ipOfCidr, canonicalIp, cidrHas, isUsableIp, ipNetwork, addToIp } from "../../contract/ip";
import { vrrpRouterId } from "../../site/cluster/virtualIp";
import { singleIpSchema } from "../../site/network/scalars";
import { issueIfKeySet } from "../../site/parse/issues";
import type { Issue, Path } from "../../site/parse/issues";
import { MAX_NAME_LENGTH, nameSchema } from "../../site/parse/scalars";
import { missingIssue } from "../../site/parse/value";
import type { DraftValue } from "../../site/parse/value";
import type { SiteDraft } from "../../site/resolve";
import { numbersUpTo } from "../../site/vm/count";
import { ipOffset, firstClusterIps, temporaryVmName } from "./resolve";

export const temporarySiteIssue = (path: Path, what: string, remedy: string): Issue => ({
  path,
  code: "inconsistent",
  what,
  remedy,
});

const YEAR_SECONDS = 365 * 86_400;

/** Refuses the keys that a site with `copies` cannot have, and demands those that it needs. */
export function checkTemporarySiteRules(site: SiteDraft): Issue[] {
  const { copies, cluster, hypervisors, onDestroy, origin } = site;
  if (copies === undefined) return [];
  const vms = site.vms.toSorted((a, b) => (a.origin.number ?? 0) - (b.origin.number ?? 0));
  const volumes = vms.flatMap((vm) => vm.volumes);
  const refuse = (why: string, keys: (DraftValue<unknown> | undefined)[]): Issue[] =>
    keys.flatMap((one) =>
      one ? issueIfKeySet(one, `cannot go with copies: ${why}`, "remove it") : [],
    );
  return [
    ...[copies.count, copies.addressStep]
      .filter(({ isStated }) => !isStated)
      .map(({ path }) => missingIssue(path, "set it (a number)")),
    ...((copies.lifetimeSeconds.value ?? 0) > YEAR_SECONDS
      ? issueIfKeySet(copies.lifetimeSeconds, "is more than a year", "write at most 365d")
      : []),
    ...refuse("all of them would have the same", [
      ...vms.flatMap((vm) => [vm.mac, vm.vsockCid, vm.pciDevices]),
      ...volumes.map(({ image }) => image),
      ...origin.networks.map(({ forward }) => forward).filter(({ value }) => value?.length !== 0),
      cluster?.virtualRouterId,
    ]),
    ...refuse("a temporary cluster takes nothing over", [
      ...vms.flatMap((vm) => [vm.import, vm.movedFrom]),
      ...[...vms, ...hypervisors].map(({ renamedFrom }) => renamedFrom),
      cluster?.caFingerprint,
    ]),
    ...refuse("a temporary cluster is erased when it ends", [
      ...[...vms, ...volumes].map(({ protect }) => protect),
      onDestroy.value === "keep" ? onDestroy : undefined,
    ]),
    ...vms
      .flatMap(({ shares }) => shares.filter(({ readOnly }) => readOnly.value === false))
      .map(({ origin: { path } }) =>
        temporarySiteIssue(
          path,
          "all temporary clusters would write to it",
          "set readOnly: true, or use a volume",
        ),
      ),
    ...hypervisors.flatMap(checkHost),
    ...checkSettings(site),
  ];
}

function checkHost({ shared, system, origin }: SiteDraft["hypervisors"][number]): Issue[] {
  const issues: Issue[] = [];
  if (shared.value === false) {
    const remedy = "set shared: true, here and in each other site with this host";
    issues.push(
      temporarySiteIssue(
        shared.path,
        "each temporary cluster is a further stack on this host",
        remedy,
      ),
    );
  }
  if (system !== undefined) {
    const what = "cannot go with copies: a temporary cluster must not change its host";
    issues.push(
      temporarySiteIssue([...origin.path, "system"], what, "move it to a site without copies"),
    );
  }
  return issues;
}

function checkSettings({ copies, origin: { file } }: SiteDraft): Issue[] {
  const given = ["COPY", "CLUSTER_NAME"];
  const names = [...given, ...Object.keys(copies?.addresses.value ?? {})];
  return [
    ...names.map((name) => file.at("gitops").at("settings").at(name)),
    ...given.map((name) => file.at("copies").at("addresses").at(name)),
  ]
    .filter(({ value }) => value !== undefined)
    .map(({ path }) =>
      temporarySiteIssue(
        path,
        "each temporary cluster gets its own value of this setting",
        "remove it",
      ),
    );
}

/** Whether all clusters up to `last` have names and addresses. Only for a site without issues. */
export const checkAllClustersFit = (site: SiteDraft, last: NumberedCluster): Issue[] => [
  ...checkNames(site, last),
  ...checkEndpoint(site),
  ...checkAddresses(site, last.number),
];

function checkNames({ vms, cluster }: SiteDraft, last: NumberedCluster): Issue[] {
  const stack = temporaryStackName(last);
  if (!nameSchema.safeParse(temporaryVmName(last, "a")).success) {
    const what = `the names of VMs cannot start with ${stack}`;
    const remedy = "give the stack and this file a short name of a-z, 0-9 and '-', such as dev";
    return [temporarySiteIssue(["copies"], what, remedy)];
  }
  const names = new Map<Path, string>();
  for (const { name, origin } of vms.toSorted((a, b) => a.name.length - b.name.length)) {
    names.set(origin.place.path, temporaryVmName(last, name));
  }
  if (cluster) names.set(cluster.name.path, `${cluster.name.value ?? ""}-${last.number}`);
  return [...names]
    .filter(([, name]) => name.length > MAX_NAME_LENGTH)
    .map(([path, name]) => {
      const what = `becomes ${name}, which has more than ${MAX_NAME_LENGTH} characters`;
      return temporarySiteIssue(path, what, `shorten it by ${name.length - MAX_NAME_LENGTH}`);
    });
}

function checkEndpoint(site: SiteDraft): Issue[] {
  const endpoint = site.cluster?.endpoint;
  if (!endpoint || firstClusterIps(site).some(({ address }) => address === endpoint.value))
    return [];
  return issueIfKeySet(
    endpoint,
    "would be the same for all temporary clusters",
    "replace it with virtualIp, or write the ip of a controller or one of copies.addresses",
  );
}

/** The addresses that stay the same in all temporary clusters, with their owners. */
function fixedAddresses({ hypervisors, vms, origin }: SiteDraft): Map<string, string> {
  const of = (owner: string, all: (string | undefined)[] = []): [string, string][] =>
    all.map((one = "") => [canonicalIp(ipOfCidr(one)), owner]);
  const ofVms = new Set(vms.flatMap((vm) => vm.origin.card.ips));
  const all = [
    ...origin.jumpHosts.flatMap(({ address }) => of("a jump host", [address.value])),
    ...vms.flatMap((vm) => of("a name server", vm.nameservers.value)),
    ...vms.flatMap((vm) => of("the gateway", vm.origin.card.gateways.value)),
    ...hypervisors.flatMap(({ name, endpoint, networks = [], origin: { networks: lan } }) =>
      of(name, [endpoint.address.value, ...lan.addresses, ...networks.flatMap((n) => n.addresses)]),
    ),
  ];
  return new Map(all.filter(([address]) => !ofVms.has(address)));
}

/** Steps beyond this are not tried for the remedy. */
const LARGEST_PROPOSAL = 256;

/** At most one issue, because one edit moves the addresses of all temporary clusters. */
function checkAddresses(site: SiteDraft, count: number): Issue[] {
  const faultOf = addressCheck(site);
  const fault = faultOf(count, ipOffset(site, 2));
  if (fault === undefined) return [];
  const { number, what } = fault;
  if (number === 1)
    return [temporarySiteIssue(["copies"], what, "give it an address that is free")];
  const step = numbersUpTo(LARGEST_PROPOSAL).find((one) => faultOf(count, one) === undefined);
  const other = step === undefined ? "use other addresses" : `set addressStep: ${step}`;
  return [
    temporarySiteIssue(
      ["copies", "addressStep"],
      what,
      `${other}, or set copies.count: ${number - 1}`,
    ),
  ];
}

/** The function finds the first temporary cluster that cannot have its addresses. */
function addressCheck(site: SiteDraft) {
  const cards = site.vms.map(({ origin }) => origin.card);
  const own = firstClusterIps(site)
    .filter((one, at, all) => all.findIndex(({ address }) => address === one.address) === at)
    .map((one) => {
      const card = cards.find(({ ips }) => ips.includes(one.address));
      const fits = card?.named?.kind.value === "routed" ? cidrHas : isUsableIp;
      const cidrs = card?.cidrs ?? cards.flatMap((each) => each.cidrs);
      return { ...one, fits, cidr: cidrs.find((cidr) => fits(cidr, one.address)) };
    });
  const fixed = fixedAddresses(site);
  const virtualIp = site.cluster?.virtualIp.value?.address;
  return (count: number, step: number): { number: number; what: string } | undefined => {
    const owners = new Map(fixed);
    for (const number of numbersUpTo(count)) {
      for (const { address: first, owner, fits, cidr } of own) {
        const address = addToIp(first, (number - 1) * step);
        const who = `${owner} of temporary cluster ${number}`;
        const fault = (what: string) => ({ number, what: `${who} gets ${what}` });
        if (cidr !== undefined && !fits(cidr, address)) {
          return fault(`${address}, which is not a host address of ${ipNetwork(cidr)}`);
        }
        if (!singleIpSchema.safeParse(address).success) return fault(`the reserved ${address}`);
        const ids = first === virtualIp ? [`the VRRP router id ${vrrpRouterId(address)}`] : [];
        for (const value of [address, ...ids]) {
          const other = owners.get(value);
          if (other !== undefined) return fault(`${value}, which ${other} has`);
          owners.set(value, who);
        }
      }
    }
    return undefined;
  };
}

export function beyondCount(temporary: NumberedCluster, count: number): Issue {
  const stack = temporaryStackName(temporary);
  const remedy =
    "raise count, or remove that stack: " + pulumiCommand("destroy", "--remove", stack);
  return temporarySiteIssue(
    ["copies", "count"],
    `is ${count}, so there is no temporary cluster ${stack}`,
    remedy,
  );
}
