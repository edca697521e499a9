/** Answers of survey.sh in the formats of the real programs, for checks and tests of init. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseSurveyFacts, type SurveyAnswer } from "../../../../src/commands/setup/init/facts";
import type { NewHost } from "../../../../src/commands/setup/init/hosts";
import { assignUplinks } from "../../../../src/commands/setup/init/lan";
import type { Hop } from "../../../../src/commands/setup/init/ssh";
import { labKey } from "../../machines/keys";
import { labSource } from "../../paths";

/** The text of each fact. Undefined removes it. */
export type Changes = Readonly<Record<string, string | undefined>>;

export const OPERATOR_KEY = labKey("operator").publicKey;

interface LinkOptions {
  kind?: string;
  master?: string;
  mtu?: number;
  isDynamic?: boolean;
}

/** An entry of `ip -json -details address`. */
export function link(name: string, addresses: string[], options: LinkOptions = {}): object {
  const { kind, master, mtu = 1500, isDynamic } = options;
  return {
    ...{ ifname: name, link_type: kind === "tun" ? "none" : "ether", master, mtu },
    linkinfo: kind === undefined ? undefined : { info_kind: kind },
    addr_info: addresses.map((address) => {
      const [local, prefix] = address.split("/");
      return { local, prefixlen: Number(prefix), scope: "global", dynamic: isDynamic };
    }),
  };
}

/** The links of a host, and its default route. */
export const network = (links: object[], dev = "eno1", gateway = "192.0.2.1"): Changes => ({
  links: JSON.stringify(links),
  routes: JSON.stringify([{ dst: "default", gateway, dev }]),
});

/** A workstation that is read from itself. */
export const WIFI: Changes = {
  ...network([link("wlp2s0", ["192.0.2.11/24"], { isDynamic: true })], "wlp2s0"),
  wireless: "/sys/class/net/wlp2s0/phy80211",
  connection: "::1 50000 ::1 22",
  "network-manager": "yes",
};

export const memory = (totalGiB: number, availableGiB = totalGiB - 0.5): Changes => ({
  memory: `MemTotal:  ${totalGiB * 2 ** 20} kB\nMemAvailable:  ${availableGiB * 2 ** 20} kB`,
});

export const mount = (freeGiB: number, fstype = "ext4", source = "/dev/sda2", options = "rw") =>
  JSON.stringify({ filesystems: [{ source, fstype, options, avail: freeGiB * 2 ** 30 }] }, null, 3);

/** A fresh installation of NixOS with the name hvNUMBER, at 192.0.2.(10 + NUMBER). */
export function answerOf(number: number, changes: Changes = {}): SurveyAnswer {
  const ip = `192.0.2.${10 + number}`;
  const hardware = join(labSource, "host/files/etc/nixos/hardware-configuration.nix");
  const facts: Changes = {
    connection: `192.0.2.99 50000 ${ip} 22`,
    ...{ nixos: "yes", kvm: "yes", release: "26.11.20261201.0000000 (Zokor)" },
    ...{ name: `hv${number}`, platform: "x86_64", processors: "8", ...memory(32) },
    ...{ volumes: mount(500), store: mount(500), ...network([link("eno1", [`${ip}/24`])]) },
    resolvers: "nameserver 192.0.2.1\noptions edns0",
    "state-version": '  system.stateVersion = "25.11"; # Did you read the comment?',
    installer: "export INSTALL_BOOTLOADER='/nix/store/0000-install-systemd-boot.sh'",
    esp: "/boot",
    hardware: readFileSync(hardware, "utf8").trimEnd(),
    sshd: "port 22\nlistenaddress [::]:22\nlistenaddress 0.0.0.0:22\nallowtcpforwarding yes",
    account: "root:x:0:0:System administrator:/root:/run/current-system/sw/bin/bash",
    authorized: OPERATOR_KEY,
    "host-key": `/etc/ssh/ssh_host_ed25519_key ${hopOf(number).hostKey}`,
    ...changes,
  };
  return new Map(
    Object.entries(facts).flatMap(([name, text]) =>
      text === undefined ? [] : [[name, text.split("\n")]],
    ),
  );
}

export function hopOf(number: number, changes: Partial<Hop> = {}): Hop {
  const address = `192.0.2.${10 + number}`;
  const hostKey = labKey(`hv${number}`).publicKey.split(" ").slice(0, 2).join(" ");
  const login = { destination: `root@${address}`, address, port: 22, user: "root" };
  return { ...login, hostKey, jump: undefined, options: [], ...changes };
}

export const surveyed = (number: number, changes: Changes = {}, hop: Partial<Hop> = {}) => ({
  name: `hv${number}`,
  hop: hopOf(number, hop),
  facts: parseSurveyFacts(answerOf(number, changes)),
});

export function hostOf(...host: Parameters<typeof surveyed>): NewHost {
  const [connected] = assignUplinks([surveyed(...host)], undefined);
  if (connected === undefined) throw new Error("connect returned no host");
  return connected;
}
