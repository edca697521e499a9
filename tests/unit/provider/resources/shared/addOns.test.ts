/** The warning about an add-on whose pods are not ready. */
import { warnOfUnready } from "../../../../../src/provider/resources/shared/addOns";

const node = (name: string, status: string) => ({
  metadata: { name },
  status: { conditions: [{ type: "Ready", status }] },
});

async function warningWith(
  status: string,
  running = true,
  closed?: string,
  run = {},
): Promise<string[]> {
  const warnings: string[] = [];
  const members = { kw1: { host: "hv1" }, kw2: { host: "hv2", hostName: "second", running } };
  const list = () => Promise.resolve([node("kw1", "True"), node("second", status)]);
  const cluster = { config: { members }, objects: () => ({ list }) };
  const log = { warning: (_: string, text: string) => warnings.push(text), notice: jest.fn() };
  const context = {
    urn: "",
    log,
    run,
    pool: { closed: () => closed, releases: () => ({ cluster }) },
  };
  await warnOfUnready(context, "gitea", [{ why: "0 of 1", about: [] }], "Replace its claim.");
  return warnings;
}

test("while a node is down, it names the node and its host, and advises no change", async () => {
  expect(await warningWith("Unknown")).toEqual([
    "gitea is not ready: 0 of 1\n  First bring back what is down: kw2 on hv2",
  ]);
});

test("a node that reports, or that the site stops, leaves the remedy", async () => {
  const usual = ["gitea is not ready: 0 of 1\n  Replace its claim."];
  expect(await warningWith("True")).toEqual(usual);
  expect(await warningWith("Unknown", false)).toEqual(usual);
});

test("a host that the run leaves out gives all add-ons one warning, without advice", async () => {
  expect(await warningWith("Unknown", true, "in maintenance")).toEqual([
    "pods of add-ons are not ready without kw2 on hv2",
  ]);
});

test("a recovery, in which no lost node is left to blame, advises no change", async () => {
  expect(await warningWith("True", true, undefined, { isRecovery: true })).toEqual([]);
});
