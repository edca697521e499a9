/** After a new address of a host or a new name of the stack, the remedy names that cause. */
import { NotRead, ProviderError } from "../../../../base/errors";
import { parseFacts } from "../../../../clients/host/facts/hostFacts";
import { namingForget } from "../../../../provider/lifecycle/closedHosts";
import { bind } from "../../../../provider/lifecycle/lifecycle";
import { RegisteredResources } from "../../../../provider/protocol/registeredResources";
import { UnreadResources } from "../../../../provider/protocol/unreadResources";
import { refuseClaimed } from "../../../../provider/resources/hypervisor/claim";
import { sharedName, sharedRecord } from "../../../../provider/resources/hypervisor/hostRecords";
import { nixClosure } from "../../../../provider/resources/nixClosure";
import { vmWants } from "../../../../contract/resources/vm";
import { contextOf } from "../context";

const machineId = "0".repeat(32);
const urnOf = (stack: string, type: string): string =>
  `urn:pulumi:${stack}::p::pulumi-microvm:components:Site$microvm:index:${type}::h`;
const unreachable = new ProviderError("unreachable", "h (192.0.2.1:22): cannot be reached");

test("a refresh says that it uses the recorded address", () => {
  const warnings: string[] = [];
  const warning = (_: string, text: string): void => void warnings.push(text);
  const context = contextOf(urnOf("dev", "NixClosure"), { warning });
  const inputs = { host: "h", machineId, name: "web", roots: {} };
  const error = new NotRead({ id: "h/web", inputs, properties: {} }, "", unreachable);
  const run = new RegisteredResources("likely-causes");
  try {
    new UnreadResources(run).recordedAfter(context, bind(nixClosure), error);
  } finally {
    run.clear();
  }
  expect(warnings).toEqual([expect.stringMatching(/address .* of the last up\..* run up\.$/)]);
});

test("a removal says so too, before it offers to forget the host", async () => {
  const removal = namingForget({ host: "h" }, () => Promise.reject(unreachable));
  await expect(removal).rejects.toThrow(/address .* of the last up.*\n.*forget: true/);
});

test.each([true, false])(
  "the claim of a renamed stack leads to the guide (shared: %s)",
  (shared) => {
    const lines = ["hostname\th", "clock\t1", "memory-kib\t1", "disk-free-kib\t1", "probed"];
    const empty = parseFacts("h", [`machine-id\t${machineId}`, ...lines], 1);
    const before = urnOf("dev", "Hypervisor");
    const wanted = { host: "h", shared, wants: [vmWants.parse({ name: "web", memoryMiB: 1 })] };
    const record = sharedRecord(empty, before, wanted.wants, undefined, {}, {});
    const facts = { ...empty, records: new Map([[`hosts/${sharedName(before)}`, record]]) };
    const context = contextOf(urnOf("prod", "Hypervisor"));
    expect(() => refuseClaimed(context, wanted, facts, undefined)).toThrow(
      /stack dev of project p[^]*docs\/import\.md#a-renamed-stack/,
    );
  },
);
