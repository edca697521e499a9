/** A VM of the site file: its own keys, then those of its profile, the site and its host. Pure. */
import { shifted } from "../../contract/ip";
import { defaultImage } from "../../contract/names";
import { resolveCard } from "../network/card";
import type { NamedDraft } from "../network/named";
import { runningOf } from "../cluster/running";
import { read } from "../parse/keys";
import { NOWHERE, UNKNOWN } from "../parse/place";
import type { Place } from "../parse/place";
import { mapValue, withDefault } from "../parse/value";
import type { Value } from "../parse/value";
import type { Member } from "./count";
import { TAP } from "./machine";
import { deriveMacs } from "./macs";
import { PROFILE, SHARE, VM, VOLUME } from "./schema";

export type VmDraft = ReturnType<typeof resolveVms>[number];
export type VolumeDraft = ReturnType<typeof resolveVolume>;

const MAX_LABEL = 16;

/** In a copy, `name` is dev-2-kw1 and `nameInSite` is kw1: site/copies/resolve.ts. */
const NO_COPY: { nameInSite: string | undefined } = { nameInSite: undefined };

/** Reads each VM. Derived MACs are provisional: they depend on the stack (components/macs.ts). */
export function resolveVms(
  site: Place,
  members: readonly Member[],
  networks: readonly NamedDraft[],
) {
  const vms = members.map((member) => resolveVm(site, member, networks));
  const macs = deriveMacs(
    vms.map(({ name, renamedFrom, mac }) => {
      return { name, renamedFrom: renamedFrom.value, stated: mac.value };
    }),
  );
  return vms.map((vm) => ({
    ...vm,
    mac: withDefault(vm.mac, macs.get(vm.name)),
    isMacDerived: vm.mac.isStated ? undefined : true,
  }));
}

function resolveVm(site: Place, { name, place, number }: Member, networks: readonly NamedDraft[]) {
  const own = read(VM, place);
  const profile = profileOf(site, own.profile);
  const host = site.at("hypervisors").at(own.hypervisor.value ?? "");
  const ip = mapValue(own.ip, (all) => (number ? all.map((one) => shifted(one, number - 1)) : all));
  const card = resolveCard(ip, { site, vm: place, profile, host, networks });
  return {
    name,
    ...NO_COPY,
    ...own,
    ...read(PROFILE, place, profile),
    ...read(TAP, place.at("tap"), profile.at("tap")),
    ...card,
    ...runningOf(site, own),
    hostName: withDefault(own.hostName, name),
    volumes: merged(place.at("volumes"), profile.at("volumes")).map((volume) =>
      resolveVolume(volume, name, own.renamedFrom.value),
    ),
    shares: merged(place.at("shares"), profile.at("shares")).map(resolveShare),
    origin: { place, number, profile, card: card.origin },
  };
}

function profileOf(site: Place, { value, isStated }: Value<string>): Place {
  if (!isStated) return NOWHERE;
  const profile = value === undefined ? UNKNOWN : site.at("profiles").at(value);
  return profile.value === undefined ? UNKNOWN : profile;
}

/** A volume or a share, in the VM and in its profile. */
interface Entry {
  name: string;
  own: Place;
  base: Place;
}

/** The entries of the profile and the VM's own. null removes one. */
function merged(own: Place, base: Place): Entry[] {
  return [...new Set([...own.names, ...base.names])]
    .sort()
    .map((name) => ({ name, own: own.at(name), base: base.at(name) }))
    .filter(({ own, base }) => (own.value === undefined ? base : own).value !== null);
}

/** The VM's volume overrides its profile's key by key. */
function resolveVolume({ name, own, base }: Entry, vm: string, renamedFrom: string | undefined) {
  const keys = read(VOLUME, own, base);
  // A deployed volume gets the label that it has instead: components/volumeLabels.ts.
  const label = `${renamedFrom ?? vm}-${name}`;
  return {
    name,
    ...keys,
    image: withDefault(keys.image, defaultImage(vm, name)),
    label: withDefault(keys.label, label.length <= MAX_LABEL ? label : name.slice(0, MAX_LABEL)),
    isLabelDerived: keys.label.isStated ? undefined : true,
    origin: { path: own.path },
  };
}

/** The VM's share replaces its profile's as a whole. */
function resolveShare({ name, own, base }: Entry) {
  const stated = own.value === undefined ? base : own;
  return { tag: name, ...read(SHARE, own, stated), origin: { path: stated.path } };
}
