/** Reads the VMs of an inventory from their hosts, and the CA of their cluster. Changes nothing. */
import { X509Certificate } from "node:crypto";
import { messageOf } from "../../errors";
import type { Host } from "../hosts";
import { seenFromHypervisor } from "../inventory/machines";
import type { ListedVm } from "../inventory/machines";
import { behind, survey } from "../ssh";
import { controllersOf } from "./cluster";
import { neighbourWith, parseGuest, parseImage } from "./guest";
import type { Found } from "./guest";
import type { Imported } from "./vm";

export interface OfHost {
  host: Host;
  found: Found[];
  /** The names of all its VMs. */
  installed: readonly string[];
  /** The rules of nftables and iptables. */
  firewall: readonly string[];
}

export async function readVms(host: Host, all: readonly ListedVm[]): Promise<OfHost> {
  const own = all
    .filter(({ destination }) => destination === host.hop.destination)
    .map(seenFromHypervisor);
  const vms = own.map(({ name }) => name).filter((name) => /^\w[\w.-]*$/.test(name));
  const answer = await survey(host.hop, { vms: vms.join(" "), images: "" }, "survey-vms");
  const guests = own.map((listed) => ({ listed, guest: parseGuest(answer, listed.name) }));
  const paths = guests
    .flatMap(({ guest }) => guest.disks.map(({ image }) => image))
    .filter((path) => !/\p{Cc}/u.test(path));
  const contents = await survey(host.hop, { vms: "", images: paths.join(",") }, "survey-vms");
  const images = new Map(paths.map((path, index) => [path, parseImage(contents, index)]));
  const found = guests.map(({ listed, guest }) => ({
    listed,
    host,
    guest,
    images,
    seenAt: neighbourWith(answer, guest.hardware?.macs[0] ?? ""),
  }));
  return {
    host,
    found,
    installed: answer.get("installed") ?? [],
    firewall: answer.get("firewall") ?? [],
  };
}

/** Reads the CA from the first controller that answers, through its hypervisor. */
export async function readCa(
  vms: readonly Imported[],
  scratch: string,
): Promise<{ fingerprint?: string; failure?: string }> {
  let failure = "no controller runs with a host key in its share of /etc";
  for (const { host, guest, listed, keys } of controllersOf(vms)) {
    const { isRunning, hostKey } = guest;
    if (!isRunning || hostKey === undefined) continue;
    const login = { address: keys.ip, user: listed.user, port: listed.port, hostKey };
    try {
      const answer = await survey(behind(host.hop, login, scratch), {}, "survey-cluster");
      const text = answer.get("ca")?.join("\n");
      if (text !== undefined) return { fingerprint: new X509Certificate(text).fingerprint256 };
      failure = `${listed.name} has no CA`;
    } catch (error) {
      failure = messageOf(error);
    }
  }
  return { failure };
}
