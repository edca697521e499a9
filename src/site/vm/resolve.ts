/** A VM of the site file: its own keys, then those of its profile, the site and its host. Pure. */
import { addToIp } from "../../contract/ip";
import { defaultImagePath } from "../../contract/names";
import { MAX_XFS_LABEL } from "../../contract/xfs";
import { resolveVmNic } from "../network/card";
import type { NetDraft } from "../network/named";
import { resolveVmRunning } from "../cluster/running";
import { read } from "../parse/keys";
import { NULL_CURSOR, FAULTY_CURSOR } from "../parse/place";
import type { Cursor } from "../parse/place";
import { mapValue, withDefault } from "../parse/value";
import type { DraftValue } from "../parse/value";
import type { VmEntry } from "./count";
import { TAP_DEVICE_KEYS } from "./machine";
import { deriveMacs } from "./macs";
import { VM_PROFILE_KEYS, VM_SHARE_KEYS, VM_SITE_KEYS, VOLUME_SITE_KEYS } from "./schema";

export type VmDraft = ReturnType<typeof resolveVms>[number];
export type VolumeDraft = ReturnType<typeof resolveVolume>;

const MAX_LABEL = 16;

/** In a site that renames its VMs, `name` is dev-2-kw1 and `nameInSite` is kw1. */
const NOT_RENAMED: { nameInSite: string | undefined } = { nameInSite: undefined };

/** Reads each VM. Derived MACs are provisional: they depend on the stack (components/macs.ts). */
export function resolveVms(site: Cursor, members: readonly VmEntry[], nets: readonly NetDraft[]) {
  const vms = members.map((member) => resolveVm(site, member, nets));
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

function resolveVm(site: Cursor, { name, place, number }: VmEntry, networks: readonly NetDraft[]) {
  const own = read(VM_SITE_KEYS, place);
  const profile = profileOf(site, own.profile);
  const host = site.at("hypervisors").at(own.hypervisor.value ?? "");
  const ip = mapValue(own.ip, (all) => (number ? all.map((one) => addToIp(one, number - 1)) : all));
  const card = resolveVmNic(ip, { site, vm: place, profile, host, networks });
  return {
    name,
    ...NOT_RENAMED,
    ...own,
    ...read(VM_PROFILE_KEYS, place, profile),
    ...read(TAP_DEVICE_KEYS, place.at("tap"), profile.at("tap")),
    ...card,
    ...resolveVmRunning(site, own),
    hostName: withDefault(own.hostName, name),
    volumes: merged(place.at("volumes"), profile.at("volumes")).map((volume) =>
      resolveVolume(volume, name, own.renamedFrom.value, own.protect.value),
    ),
    shares: merged(place.at("shares"), profile.at("shares")).map(resolveShare),
    origin: { place, number, profile, card: card.origin },
  };
}

function profileOf(site: Cursor, { value, isStated }: DraftValue<string>): Cursor {
  if (!isStated) return NULL_CURSOR;
  const profile = value === undefined ? FAULTY_CURSOR : site.at("profiles").at(value);
  return profile.value === undefined ? FAULTY_CURSOR : profile;
}

/** A volume or a share, in the VM and in its profile. */
interface Entry {
  name: string;
  own: Cursor;
  base: Cursor;
}

/** The entries of the profile and the VM's own. null removes one. */
function merged(own: Cursor, base: Cursor): Entry[] {
  return [...new Set([...own.names, ...base.names])]
    .sort()
    .map((name) => ({ name, own: own.at(name), base: base.at(name) }))
    .filter(({ own, base }) => (own.value === undefined ? base : own).value !== null);
}

/** The VM's volume overrides its profile's key by key. */
function resolveVolume(
  { name, own, base }: Entry,
  vm: string,
  renamedFrom: string | undefined,
  isVmProtected = false,
) {
  const keys = read(VOLUME_SITE_KEYS, own, base);
  // A deployed volume gets the label that it has instead: components/volumeLabels.ts.
  const label = `${renamedFrom ?? vm}-${name}`;
  const longest = keys.fsType.value === "xfs" ? MAX_XFS_LABEL : MAX_LABEL;
  return {
    name,
    ...keys,
    protect: withDefault(keys.protect, isVmProtected),
    image: withDefault(keys.image, defaultImagePath(vm, name)),
    label: withDefault(keys.label, label.length <= longest ? label : name.slice(0, longest)),
    isLabelDerived: keys.label.isStated ? undefined : true,
    origin: { path: own.path },
  };
}

/** The VM's share replaces its profile's as a whole. */
function resolveShare({ name, own, base }: Entry) {
  const stated = own.value === undefined ? base : own;
  return { tag: name, ...read(VM_SHARE_KEYS, own, stated), origin: { path: stated.path } };
}
