/** What the number of a copy changes in its site. Pure. */
import { stackOfCopy } from "../../contract/copies";
import type { Copy } from "../../contract/copies";
import { addressOf, canonical, isCidr, isIp, shifted } from "../../contract/ip";
import { isMap } from "../../contract/json";
import { rangeText } from "../../contract/loadBalancer";
import { defaultImage } from "../../contract/names";
import { addressesOfRange } from "../cluster/range";
import type { SiteModel } from "../model";
import type { Path } from "../parse/issues";
import type { Place } from "../parse/place";
import type { SiteDraft } from "../resolve";

interface OwnAddress {
  address: string;
  /** For messages. */
  owner: string;
}

/** The addresses of copy 1. Each other copy has its own instead. */
export function ownAddresses({ vms, cluster, copies }: SiteDraft): OwnAddress[] {
  const of = (owner: string, all: string[] | string = []): OwnAddress[] =>
    [all].flat().map((address) => ({ address: canonical(address), owner }));
  return [
    ...vms.flatMap(({ name, origin }) => of(name, origin.card.ips)),
    ...of("virtualIp", cluster?.virtualIp.value?.address),
    ...of("loadBalancer.range", cluster?.loadBalancer?.range.value),
    ...Object.entries(copies?.addresses.value ?? {}).flatMap(([name, one]) => of(name, one)),
  ];
}

export const offsetOf = ({ copies }: SiteDraft, number: number): number =>
  (number - 1) * (copies?.addressStep.value ?? 0);

/** These keys describe what all copies share. */
const SHARED = /^(ssh|hypervisors|networks\.[^.]+\.allowFrom)$|\.cidr$/;

/**
 * The file as it would be written for this copy, except for the names of VMs. An address of the
 * site moves wherever it is a value, so an endpoint or a name server still means the same machine.
 */
export function fileOfCopy(site: SiteDraft, number: number): Place {
  const own = new Set(ownAddresses(site).map(({ address }) => address));
  const isOwn = (text: string): boolean => own.has(canonical(addressOf(text)));
  const moved = (value: unknown, path: Path): unknown => {
    const at = path.join(".");
    if (SHARED.test(at)) return value;
    if (Array.isArray(value)) return value.map((item: unknown) => moved(item, path));
    if (isMap(value)) {
      return Object.fromEntries(
        Object.entries(value).map(([key, below]) => [key, moved(below, [...path, key])]),
      );
    }
    if (typeof value !== "string") return value;
    if (at === "cluster.name") return `${value}-${number}`;
    if (at === "cluster.loadBalancer.range") {
      return rangeText(addressesOfRange(value).map((one) => shifted(one, offsetOf(site, number))));
    }
    // With `without: [1]`, no VM has the ip of its entry.
    const isOfVm = /^vms\.[^.]+\.ip$/.test(at);
    return value.replace(/[^, ]+/g, (one) =>
      (isIp(one) || isCidr(one)) && (isOfVm || isOwn(one))
        ? shifted(one, offsetOf(site, number))
        : one,
    );
  };
  const { file } = site.origin;
  return file.with(moved(file.value, []));
}

/** The name of a VM of a copy on its hypervisor. */
export const vmOfCopy = (copy: Copy, vm: string): string => `${stackOfCopy(copy)}-${vm}`;

/** Gives the VMs and settings the copy's names. Call it after the rules, which quote the file. */
export function withNamesOf(copy: Copy, model: SiteModel): SiteModel {
  const vms = model.vms.map((vm) => {
    const name = vmOfCopy(copy, vm.name);
    const volumes = vm.volumes.map((one) => ({ ...one, image: defaultImage(name, one.name) }));
    return { ...vm, name, nameInSite: vm.name, volumes };
  });
  const { gitOps, copies } = model;
  if (gitOps === undefined) return { ...model, vms };
  const settings = { ...gitOps.settings, ...copies?.addresses, COPY: String(copy.number) };
  const seeds = gitOps.seeds.map((seed) =>
    seed.node === undefined ? seed : { ...seed, node: vmOfCopy(copy, seed.node) },
  );
  return { ...model, vms, gitOps: { ...gitOps, settings, seeds } };
}
