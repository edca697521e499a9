import { oneEach, buildSiteProposal } from "../../../../../src/commands/setup/init/proposal";
import { extendSiteText } from "../../../../../src/commands/setup/init/siteText";
import { hopOf, hostOf, link, network } from "../../../../../dev/lab/contract/nixos/surveys";
import { parseSiteWithWarnings } from "../../../../../src/site/load";

const modelOf = (text: string) => parseSiteWithWarnings(text, "/site/stacks/prod.yaml").model;
const { hostKey } = hopOf(1);
const HV1 = `{ address: a, nic: eno1, hostIp: 192.0.2.11/24, ssh: { hostKey: ${hostKey} } }`;
const HEAD = "# ours\nflake: 'github:a/b'   # pinned\nnetwork: { gateway: 192.0.2.1 }\n";
const VM = "{hypervisor: hv1, vcpu: 1, memory: 1GiB, ip: 192.0.2.21}";

function extended(text: string, host = hostOf(2), ip = "192.0.2.200"): string {
  const proposal = buildSiteProposal([host], oneEach([host], "vm"), [ip], []);
  const choices = { managesSystem: false, platform: "x86_64-linux" };
  return extendSiteText({ text, model: modelOf(text) }, proposal, choices);
}

const BLOCK = `${HEAD}hypervisors:\n  # first\n  hv1: ${HV1} # old\n\n# VMs\nvms:\n  a: ${VM}\n`;

test.each([
  ["blocks", BLOCK],
  ["CRLF", BLOCK.replaceAll("\n", "\r\n")],
  ["four spaces, and no last line break", BLOCK.replace(/^ {2}/gm, "    ").trimEnd()],
  ["no VMs", `${HEAD}hypervisors:\n  hv1: ${HV1}\n# the end\n`],
  [
    "a comment at the end of a map",
    `${HEAD}hypervisors:\n  hv1: ${HV1}\n  # spare\nvms:\n  a: ${VM}\n  # b`,
  ],
  ["a byte order mark", `\uFEFFhypervisors:\n  hv1: ${HV1}\n${HEAD}`],
  ["a nested block at the end", `${HEAD}vms:\n  a: ${VM}\nhypervisors:\n  hv1:\n    ${HV1}\n...\n`],
])("--add keeps every line of a site with %s", (_, text) => {
  const result = extended(text);
  const lines = result.split(/\r?\n/);
  const kept = text.split(/\r?\n/).filter(Boolean);
  expect(lines.filter((line) => kept.includes(line))).toEqual(kept);
  expect(modelOf(result).hypervisors.map(({ name }) => name)).toEqual(["hv1", "hv2"]);
  expect(modelOf(result).vms.find(({ name }) => name === "vm1")?.hypervisor).toBe("hv2");
  expect(result.includes("\r")).toBe(text.includes("\r"));
});

test.each([
  ["empty braces", `${HEAD}vms: {} # none yet\nhypervisors:\n  hv1: ${HV1}\n`],
  ["braces", `${HEAD}hypervisors: { hv1: ${HV1} } # none yet\nvms: { a: ${VM} }\n`],
])("--add extends a map in %s", (_, text) => {
  const result = extended(text);
  expect(result).toContain("# none yet");
  expect(modelOf(result).vms.map(({ hypervisor }) => hypervisor)).toContain("hv2");
});

test("only a worker gets XFS", () => {
  const host = hostOf(2);
  const fsTypeOf = (kind: "controller" | "worker" | "vm"): unknown => {
    const proposal = buildSiteProposal([host], oneEach([host], kind), ["192.0.2.200"], []);
    const choices = { managesSystem: false, platform: "x86_64-linux" };
    const text = extendSiteText({ text: BLOCK, model: modelOf(BLOCK) }, proposal, choices);
    return /fsType: (\w+)/.exec(text)?.[1];
  };
  expect(fsTypeOf("worker")).toBe("xfs");
  expect(fsTypeOf("controller")).toBeUndefined();
  expect(fsTypeOf("vm")).toBeUndefined();
});

test("--add gives the VM of another LAN its own network, and names the jump hosts", () => {
  const lan = network([link("eno1", ["10.0.0.2/24"])], "eno1", "10.0.0.1");
  const jump = hopOf(8, { port: 2222, jump: hopOf(9) });
  const model = modelOf(extended(BLOCK, hostOf(2, lan, { jump }), "10.0.0.200"));
  expect(model.vms.map(({ gateway }) => gateway)).toEqual(["192.0.2.1", "10.0.0.1"]);
  expect(model.hypervisors[1]?.endpoint.jump).toMatchObject({
    port: 2222,
    jump: { address: "192.0.2.19" },
  });
});
