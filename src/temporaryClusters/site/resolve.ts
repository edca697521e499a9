/** What the number of a temporary cluster changes in its site. Pure. */
import { temporaryStackName } from "../contract/stackNames";
import type { NumberedCluster } from "../contract/stackNames";
import { ipOfCidr, canonicalIp, isCidr, isIp, addToIp } from "../../contract/ip";
import { isJsonMap } from "../../contract/json";
import { rangeText } from "../../contract/loadBalancer";
import { defaultImagePath } from "../../contract/names";
import { expandIpRange } from "../../site/cluster/range";
import type { SiteModel } from "../../site/model";
import type { Path } from "../../site/parse/issues";
import type { Cursor } from "../../site/parse/place";
import type { SiteDraft } from "../../site/resolve";

interface OwnAddress {
  address: string;
  /** For messages. */
  owner: string;
}

/** The addresses of the first temporary cluster. Each other one has its own. */
export function firstClusterIps({ vms, cluster, copies }: SiteDraft): OwnAddress[] {
  const of = (owner: string, all: string[] | string = []): OwnAddress[] =>
    [all].flat().map((address) => ({ address: canonicalIp(address), owner }));
  return [
    ...vms.flatMap(({ name, origin }) => of(name, origin.card.ips)),
    ...of("virtualIp", cluster?.virtualIp.value?.address),
    ...of("loadBalancer.range", cluster?.loadBalancer?.range.value),
    ...Object.entries(copies?.addresses.value ?? {}).flatMap(([name, one]) => of(name, one)),
  ];
}

export const ipOffset = ({ copies }: SiteDraft, number: number): number =>
  (number - 1) * (copies?.addressStep.value ?? 0);

/** These keys describe what all temporary clusters share. */
const SHARED = /^(ssh|hypervisors|networks\.[^.]+\.allowFrom)$|\.cidr$/;

/**
 * The file as it would be written for this temporary cluster, except for the names of VMs. An
 * address of the site moves wherever it is a value, so an endpoint or a name server still means the
 * same machine.
 */
export function siteFileForNumber(site: SiteDraft, number: number): Cursor {
  const own = new Set(firstClusterIps(site).map(({ address }) => address));
  const isOwn = (text: string): boolean => own.has(canonicalIp(ipOfCidr(text)));
  const moved = (value: unknown, path: Path): unknown => {
    const at = path.join(".");
    if (SHARED.test(at)) return value;
    if (Array.isArray(value)) return value.map((item: unknown) => moved(item, path));
    if (isJsonMap(value)) {
      return Object.fromEntries(
        Object.entries(value).map(([key, below]) => [key, moved(below, [...path, key])]),
      );
    }
    if (typeof value !== "string") return value;
    if (at === "cluster.name") return `${value}-${number}`;
    if (at === "cluster.loadBalancer.range") {
      return rangeText(expandIpRange(value).map((one) => addToIp(one, ipOffset(site, number))));
    }
    // With `without: [1]`, no VM has the ip of its entry.
    const isOfVm = /^vms\.[^.]+\.ip$/.test(at);
    return value.replace(/[^, ]+/g, (one) =>
      (isIp(one) || isCidr(one)) && (isOfVm || isOwn(one))
        ? addToIp(one, ipOffset(site, number))
        : one,
    );
  };
  const { file } = site.origin;
  return file.with(moved(file.value, []));
}

export const temporaryVmName = (temporary: NumberedCluster, vm: string): string =>
  `${temporaryStackName(temporary)}-${vm}`;

/**
 * Gives the VMs and settings the cluster's names. Call it after the rules, which quote the file.
 */
export function applyTemporaryNames(temporary: NumberedCluster, model: SiteModel): SiteModel {
  const vms = model.vms.map((vm) => {
    const name = temporaryVmName(temporary, vm.name);
    const volumes = vm.volumes.map((one) => ({ ...one, image: defaultImagePath(name, one.name) }));
    return { ...vm, name, nameInSite: vm.name, volumes };
  });
  const { gitOps, copies } = model;
  if (gitOps === undefined) return { ...model, vms };
  const settings = { ...gitOps.settings, ...copies?.addresses, COPY: String(temporary.number) };
  const seeds = gitOps.seeds.map((seed) =>
    seed.node === undefined ? seed : { ...seed, node: temporaryVmName(temporary, seed.node) },
  );
  return { ...model, vms, gitOps: { ...gitOps, settings, seeds } };
}
