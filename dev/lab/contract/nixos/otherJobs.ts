/** Our modules beside other modules of NixOS and microvm.nix, with the real inputs. */
import { z } from "zod";
import { matches, same, type Report } from "../report";
import { directoriesOf, evaluate, type Inputs } from "./real";

const strings = z.array(z.string());
const facts = z.object({
  forwarded: z.record(z.string(), strings),
  networkdConf: z.string(),
  trunk: z.string(),
  warnings: z.object({ nat: strings, ownUnit: strings }),
  failing: z.object({ ownUnits: strings, storeOnDisk: strings }),
});

const firewall = z.object({ real: z.string(), lab: z.string() });
const firewalls = z.object({ iptables: firewall, nftables: firewall });

/** As in otherJobs.nix. */
const JOBS = [
  "Docker and networking.nat",
  "Tailscale and WireGuard",
  "NetworkManager, ZFS and LUKS",
  "nftables and all other jobs",
];

const linesOf = (text: string): string[] =>
  text
    .split("\n")
    .map((line) =>
      line
        .replace(/#.*| comment ".*"/, "")
        .replace(/ +/g, " ")
        .trim(),
    )
    .filter((line) => !["", "}", "RULES"].includes(line));

/** The rules for packets that pass through the host. */
const PASSING = {
  iptables: (text: string) => linesOf(text).filter((line) => line.includes("-t mangle")),
  nftables: (text: string) =>
    linesOf(
      text.slice(text.indexOf("chain rpfilter {")).replace(/chain input .*(?=chain forward )/s, ""),
    ),
};

export async function checkOtherJobs(report: Report, inputs: Inputs): Promise<void> {
  const { nixpkgs, microvm } = directoriesOf(inputs);
  const valueOf = (part: string) => evaluate("otherJobs.nix", { nixpkgs, microvm, part });
  for (const job of JOBS) {
    await report.check(`every kind of network evaluates beside ${job}`, async () => {
      same(strings.parse(await valueOf(job)), [], "warnings and failed assertions");
    });
  }
  await report.check("tests/nix/firewall.nix has the rules of both firewalls", async () => {
    const found = firewalls.parse(await valueOf("firewalls"));
    for (const kind of ["iptables", "nftables"] as const) {
      const real = PASSING[kind](found[kind].real);
      matches(real.join(), /br-servers/, `our rules for ${kind}`);
      same(PASSING[kind](found[kind].lab), real, `rules for ${kind}`);
    }
  });
  await report.check("a host keeps its other jobs, and conflicts are refused", async () => {
    const found = facts.parse(await valueOf("options"));
    const { warnings, failing } = found;
    const forwarded = { docker: ["ipv4"], all: ["ipv4", "ipv6"], onlyIPv4: ["ipv4"] };
    same(found.forwarded, forwarded, "forwarded families");
    matches(found.networkdConf, /^ManageForeignRoutingPolicyRules=false$/m, "networkd.conf");
    matches(found.trunk, /^DHCP=no\nIPv6AcceptRA=false$/m, "a bond with only VLANs");
    same(warnings.nat, [], "warnings of a host with dhcpcd and a nat network");
    matches(warnings.ownUnit.join(), /networkd and dhcpcd/, "warnings with a unit for its card");
    matches(failing.ownUnits.join(), /"05-lan".*"10-eno1"/, "assertions about units of the card");
    matches(failing.storeOnDisk.join(), /remove microvm\.storeOnDisk/, "assertions of the VM");
  });
}
