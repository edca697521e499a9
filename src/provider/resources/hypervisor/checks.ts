/** Compares the facts of a host with the requirements of its site. Pure. */
import { ownCommand } from "../../../contract/commands";
import { leaseRemedy } from "../../../contract/lifetime";
import type { HostCheck } from "../../../contract/names";
import type { HostLinks } from "../../../contract/resources/hypervisor";
import { isClockSkew } from "../../../clients/host/facts/hostFacts";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { findDiskShortages, findMemoryShortage } from "./capacity";
import type { Demand } from "./capacity";
import type { HostFinding } from "./finding";
import { overlapping, findUndeclaredNetwork, findDisabledIPv6Routing } from "./networks";
import { findFirewallDrops } from "./otherJobs";

export interface HostNeeds extends Demand, HostLinks {
  /** The name of the hypervisor in the site. */
  host: string;
  shared?: boolean;
}

export type { HostFinding };

const LOAD_KVM = "On the host: modprobe kvm_intel, or kvm_amd for a CPU of AMD.";

/** The findings of each check. A check without findings has passed. */
export const CHECK: Record<HostCheck, (facts: HostFacts, required: HostNeeds) => HostFinding[]> = {
  // These are signs of one fault, so only the first is reported.
  kvm: ({ kvm }) =>
    [
      ...unless(
        kvm.has("flags"),
        "the CPU shows neither vmx nor svm",
        "Enable virtualization (VT-x, AMD-V) in the host's firmware. If the host is a VM itself, " +
          "enable nested virtualization where it runs.",
      ),
      ...unless(kvm.has("device"), "/dev/kvm is missing", LOAD_KVM),
      ...unless(kvm.has("module"), "the kvm module is not loaded", LOAD_KVM),
    ].slice(0, 1),
  libvirtd: (facts, { host }) => {
    if (facts.libvirtdActive === undefined) return noAnswer("systemctl is-active libvirtd");
    if (facts.libvirtdActive !== "active") {
      return [
        {
          what: `libvirtd is ${facts.libvirtdActive || "not known to systemd"}`,
          remedy:
            "On the host: systemctl start libvirtd. If it has no such unit, import " +
            "nixosModules.virtualization.",
        },
      ];
    }
    if (facts.libvirtdAnswers) return [];
    // A busy host is enough to cause this.
    return [
      {
        what: "libvirtd does not answer virsh within 10 s",
        remedy: `Check its log: ${ownCommand(`ssh ${host} journalctl -u libvirtd`)}`,
        onlyWarns: true,
      },
    ];
  },
  bridge: (facts, required) => {
    if (facts.bridges === undefined) return noAnswer("ip link");
    const { bridge, nic, networks = [], shared = false } = required;
    if (networks.length > 0 && facts.networks === undefined) return noAnswer("ip address");
    const hasLan = bridge !== "" && nic !== "";
    return [
      ...(hasLan ? lanFindings(facts.bridges, bridge, nic) : []),
      ...linkFindings(facts, { ...required, nic: hasLan ? "" : nic }),
      ...networks.flatMap((network) => findUndeclaredNetwork(facts, network, shared)),
      ...findDisabledIPv6Routing(
        facts,
        required.own.flatMap(({ card }) => card ?? []),
      ),
      ...findFirewallDrops(facts, required, "now"),
    ];
  },
  units: ({ units }) => {
    if (units === undefined) return noAnswer("systemctl list-unit-files");
    return [
      ...[
        "microvm@.service",
        "microvm-tap-interfaces@.service",
        "microvm-virtiofsd@.service",
      ].flatMap((unit) =>
        unless(
          units.get(unit) === "installed",
          `${unit} is not installed`,
          "Import microvm.nixosModules.host.",
        ),
      ),
      ...unless(
        ["enabled", "enabled-runtime"].includes(
          units.get("pulumi-microvm-autostart.service") ?? "",
        ),
        "pulumi-microvm-autostart.service is not enabled: VMs would not return after a reboot",
        "Import nixosModules.virtualization.",
      ),
    ];
  },
  nix: (facts) => {
    if (facts.nixFlakes) return [];
    if (facts.nixVersion === "") {
      const remedy = "Install NixOS on the host: https://nixos.org/download/";
      return [{ what: "nix cannot be run", remedy }];
    }
    const remedy =
      "Import nixosModules.virtualization in the host's configuration: it enables them.";
    return [{ what: "flakes are not enabled in Nix", remedy }];
  },
  clock: (facts) => {
    const skew = Math.round(Math.abs(facts.clockSeconds - facts.readAtSeconds));
    return unless(
      !isClockSkew(skew),
      `the clock is ${skew} s from this machine's`,
      "Set networking.timeServers of the host to servers that it can reach. If its clock is " +
        "right, synchronize the clock of this machine.",
    );
  },
  memory: (facts, required) => {
    const what = findMemoryShortage(facts, required);
    if (what === undefined) return [];
    const remedy = "Lower the memory of VMs in the site, or put new VMs on another hypervisor.";
    const lower = required.reserve
      ? " Or set a lower `reserve` for it in the site that reserves."
      : "";
    return [{ what, remedy: remedy + lower + leaseRemedy(required.others) }];
  },
  disk: (facts, required) => {
    if (facts.fileSystems.length === 0) return noAnswer("df");
    const remedy = "Free some space on the host, or lower the size of new volumes in the site.";
    return findDiskShortages(facts, required).map((what) => ({
      what,
      remedy: remedy + leaseRemedy(required.others),
    }));
  },
};

function lanFindings(
  bridges: NonNullable<HostFacts["bridges"]>,
  name: string,
  nic: string,
): HostFinding[] {
  const bridge = bridges.get(name);
  if (bridge === undefined) {
    const remedy =
      "Enable microvm-bridge in the host's configuration, or correct bridge in the site.";
    return [{ what: `there is no bridge ${name}`, remedy }];
  }
  return [
    ...unless(bridge.up, `${name} is down`, `On the host: ip link set ${name} up`),
    ...unless(
      bridge.ports.includes(nic),
      `${nic} is not a port of ${name} (its ports: ${bridge.ports.join(", ") || "none"})`,
      `Correct nic in the site: \`ip -br link\` on the host lists its cards. If it is right, ` +
        `connect it: ip link set ${nic} master ${name}`,
    ),
  ];
}

export function physicalNicNames({ nic, bonds = {}, networks = [] }: HostLinks): string[] {
  const named = [nic, ...networks.map((one) => one.nic ?? ""), ...Object.values(bonds).flat()];
  return [...new Set(named)].filter((one) => one !== "" && !Object.hasOwn(bonds, one));
}

/** The findings of the check `bridge` that our modules in a new system cannot mend. */
export function checkLinksBeforeSwitch(facts: HostFacts, links: HostLinks): HostFinding[] {
  return [...linkFindings(facts, links), ...findFirewallDrops(facts, links, "before the switch")];
}

function linkFindings(facts: HostFacts, links: HostLinks): HostFinding[] {
  return [
    ...physicalNicNames(links).flatMap((card) => missingCard(facts, card)),
    ...(links.networks ?? []).flatMap((network) => overlapping(facts, network)),
  ];
}

/**
 * A new system can bring what the other checks require, but no card. With a wrong one, its bridge
 * cuts the host off.
 */
function missingCard({ interfaces }: HostFacts, nic: string): HostFinding[] {
  return unless(
    interfaces?.has(nic) ?? true,
    `the host has no interface ${nic}`,
    "Correct nic in the site: `ip -br link` on the host lists its cards. If the new system makes " +
      "this interface, like a bond, set checks.bridge to warn until it runs.",
  );
}

/** No answer is not a fact: systemd, for example, does not answer while it re-executes. */
function noAnswer(question: string): HostFinding[] {
  return [
    {
      what: `${question} did not answer`,
      remedy: "Run up again. If it persists, run that command on the host.",
    },
  ];
}

function unless(right: boolean, what: string, remedy: string): HostFinding[] {
  return right ? [] : [{ what, remedy }];
}
