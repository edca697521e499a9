import { expandIpRange } from "../../../../../src/site/cluster/range";
import { chooseServiceRange } from "../../../../../src/commands/setup/init/serviceRange";

/** `200-203 7` stands for these addresses of one network, in this order. */
const ips = (text: string): string[] =>
  (text.match(/\S+/g) ?? []).flatMap((run) => expandIpRange(run.replace(/\d+/g, "192.0.2.$&")));

test.each([
  ["room", "202-254", "202-211"],
  ["a neighbour", "202-205 207-254", "207-216"],
  ["few high addresses", "247 250-254 2-60", "250-254"],
  ["too few high addresses", "253-254 2-60", "2-11"],
  ["a tight network", "5-12", "5-8"],
  ["scattered addresses", "3 5-6 8 10", "5-6"],
  ["one address", "5", "5"],
  ["no address", "", ""],
])("the range with %s", (_, free, expected) => {
  expect(chooseServiceRange(ips(free), 10)).toEqual(ips(expected));
});
