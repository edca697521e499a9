/** Lists and texts that are far too long, or wrong as a whole. */
import { parseSiteWithWarnings } from "../../../../src/site/load";
import { LIMITS } from "../../../../src/site/parse/limits";
import { errorText } from "../../../../src/contract/errors";
import { SITE, faultsOf } from "../cases";

const items = (length: number, item: (index: number) => string): string =>
  Array.from({ length }, (_, index) => item(index)).join(", ");
const TOO_MANY = LIMITS.items + 1;
const TOO_LONG = "1".repeat(LIMITS.characters + 1);

function messageFor(text: string): string {
  try {
    parseSiteWithWarnings(text, "stacks/x.yaml");
    return "";
  } catch (error) {
    return errorText(error);
  }
}

test.each([
  ["addresses: has 5,001 keys", `addresses: { ${items(TOO_MANY, (n) => `A${n}: a`)} }`],
  ["range: has 5,001 items", `range: [${items(TOO_MANY, () => "a")}]`],
  ["range: is too long", `range: ${TOO_LONG}.-1`],
  ["addresses: has a key that is too long", `addresses: { ? A${TOO_LONG} : a }`],
])("one issue with its place: cluster.loadBalancer.%s", (expected, value) => {
  expect(faultsOf(`cluster:\n  loadBalancer:\n    ${value}\n${SITE}`)).toEqual([
    expect.stringMatching(
      `^stacks/x.yaml:3:\\d+ cluster.loadBalancer.${expected}: the limit .+; .`,
    ),
  ]);
});

test("values that only pass through to the cluster have no such limits", () => {
  const values = `{ a: a${TOO_LONG}, b: [${items(TOO_MANY, () => "a")}] }`;
  const gitOps = `{ settings: { A: a${TOO_LONG} }, seeds: { cilium: { values: ${values} } } }`;
  expect(faultsOf(`${SITE}gitops: ${gitOps}\n`).join()).not.toContain("the limit");
});

test("a wrong list gives a few lines, and hides no other issue", () => {
  const network = `network: { nameservers: [${items(1_000, (n) => `"!${n}"`)}] }\n`;
  const lines = messageFor(network + SITE.replace("vcpu: 1", "vcpu: 0")).split("\n");
  expect(lines).toHaveLength(13);
  expect(lines[1]).toMatch(/^ {2}1 \| network: .{100,300} \.\.\.$/);
  expect(lines[11]).toContain("profiles.worker.vcpu");
  expect(lines[12]).toContain("network.nameservers[10]: 990 more issues begin here");
});

test("a message does not repeat all of a long value", () => {
  const message = messageFor(
    `${SITE}cluster: { loadBalancer: { range: ${"1".repeat(60_000)}.-1 } }`,
  );
  expect(message).toContain("is not an IPv4 address");
  expect(message.length).toBeLessThan(2_000);
});
