/** The message of a site file shows the faulty line, but none of its values. */
import { errorText } from "../../../../src/contract/errors";
import { parseSiteWithWarnings } from "../../../../src/site/load";
import { read } from "../../../documents";

const SITE = read("templates/site/stacks/prod.yaml");

function messageAfter(from: string, to: string): string {
  try {
    parseSiteWithWarnings(SITE.replace(from, to), "prod.yaml");
    return "accepted";
  } catch (error) {
    return errorText(error);
  }
}

test.each([
  ["flake: ..", "<<<<<<< HEAD\nflake: ..\n=======\nflake: .\n>>>>>>> other", "<<<<<<< ***"],
  ["    nic: eno1", "=======\n    nic: eno1", "======="],
  ["# yaml-lang", "```yaml\n# yaml-lang", "```***"],
  ["  gateway:", "\tgateway:", " gateway: ***"],
  ['"1.36"', "“1.36”", "  k0sVersion: “***”"],
  ["memory: 4GiB", "memory: „4GiB“\r", "    memory: „***“"],
  [
    "ip: 192.0.2.21",
    "ip: 192.0.2.21, mac: ‘02:00:00:00:00:21’",
    "  kc1: { hypervisor: ***, profile: ***, role: ***, ip: ***, mac: ‘***’ }",
  ],
])("%j as %j shows %j", (from, to, shown) => {
  const line = SITE.slice(0, SITE.indexOf(from)).split("\n").length;
  expect(messageAfter(from, to).split("\n")).toEqual([
    expect.stringContaining(`prod.yaml:${line}:`),
    `  ${line} | ${shown}`,
  ]);
});

test.each([
  ["https://helm", "https://me:hunter2@helm"],
  ["nic: eno1", "nic: hunter2: hunter2"],
  ["nic: eno1", "nic: [AGE-SECRET-KEY-hunter2]"],
  ["nic: eno1", "nic: 'hunter2 hunter2' # hunter2"],
  ["nic: eno1", "hunter2\n    nic: eno1"],
  ["name: cilium,", "name: '-', password: hunter2,"],
])("%j as %j shows no secret", (from, to) => {
  const message = messageAfter(from, to);
  expect(message).toMatch(/^ {2}\d+ \| .*\*\*\*/m);
  expect(message).not.toContain("hunter2");
});
