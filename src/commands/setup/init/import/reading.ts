/** Reads the VMs of an inventory from their hosts, and the CA of their cluster. Changes nothing. */
import { X509Certificate } from "node:crypto";
import { errorText } from "../../../terminal/errors";
import type { NewHost } from "../hosts";
import { withoutPortForward } from "../inventory/machines";
import type { InventoryVm } from "../inventory/machines";
import { sshHopToGuest, runSurvey } from "../ssh";
import { controllerVms } from "./cluster";
import { findIpByMac, parseGuestSurvey, parseImage } from "./guest";
import type { SurveyedVm } from "./guest";
import type { Imported } from "./vm";

export interface HostVmSurvey {
  host: NewHost;
  found: SurveyedVm[];
  /** The names of all its VMs. */
  installed: readonly string[];
  /** The rules of nftables and iptables. */
  firewall: readonly string[];
}

/** Surveys the inventory's VMs on one host, with their disk images and the host's firewall. */
export async function readVms(host: NewHost, all: readonly InventoryVm[]): Promise<HostVmSurvey> {
  const own = all
    .filter(({ destination }) => destination === host.hop.destination)
    .map(withoutPortForward);
  const vms = own.map(({ name }) => name).filter((name) => /^\w[\w.-]*$/.test(name));
  const answer = await runSurvey(host.hop, { vms: vms.join(" "), images: "" }, "survey-vms");
  const guests = own.map((listed) => ({ listed, guest: parseGuestSurvey(answer, listed.name) }));
  const paths = guests
    .flatMap(({ guest }) => guest.disks.map(({ image }) => image))
    .filter((path) => !/\p{Cc}/u.test(path));
  const contents = await runSurvey(host.hop, { vms: "", images: paths.join(",") }, "survey-vms");
  const images = new Map(paths.map((path, index) => [path, parseImage(contents, index)]));
  const found = guests.map(({ listed, guest }) => ({
    listed,
    host,
    guest,
    images,
    seenAt: findIpByMac(answer, guest.hardware?.macs[0] ?? ""),
  }));
  return {
    host,
    found,
    installed: answer.get("installed") ?? [],
    firewall: answer.get("firewall") ?? [],
  };
}

/** Reads the CA from the first controller that answers, through its hypervisor. */
export async function readCaFingerprint(
  vms: readonly Imported[],
  scratch: string,
): Promise<{ fingerprint?: string; failure?: string }> {
  let failure = "no controller runs with a host key in its share of /etc";
  for (const { host, guest, listed, keys } of controllerVms(vms)) {
    const { isRunning, hostKey } = guest;
    if (!isRunning || hostKey === undefined) continue;
    const login = { address: keys.ip, user: listed.user, port: listed.port, hostKey };
    try {
      const answer = await runSurvey(sshHopToGuest(host.hop, login, scratch), {}, "survey-cluster");
      const text = answer.get("ca")?.join("\n");
      if (text !== undefined) return { fingerprint: new X509Certificate(text).fingerprint256 };
      failure = `${listed.name} has no CA`;
    } catch (error) {
      failure = errorText(error);
    }
  }
  return { failure };
}
