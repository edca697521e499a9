/** After a new address of a host or a new name of the stack, the remedy names that cause. */
import { ResourceReadFailed, ProviderError } from "../../../../src/base/errors";
import { parseHostFacts } from "../../../../src/clients/host/facts/hostFacts";
import { withForgetRemedy } from "../../../../src/provider/lifecycle/closedHosts";
import { withPulumiLifecycle } from "../../../../src/provider/lifecycle/lifecycle";
import { RegisteredResources } from "../../../../src/provider/protocol/registeredResources";
import { UnreadResources } from "../../../../src/provider/protocol/unreadResources";
import { refuseTakenHost } from "../../../../src/provider/resources/hypervisor/tenancy";
import {
  sharedTenancyName,
  makeSharedTenancy,
} from "../../../../src/provider/resources/hypervisor/hostRecords";
import { nixClosureResource } from "../../../../src/provider/resources/nixClosure";
import { vmReservationSchema } from "../../../../src/contract/resources/vm";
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
  const error = new ResourceReadFailed({ id: "h/web", inputs, properties: {} }, "", unreachable);
  const run = new RegisteredResources("likely-causes");
  try {
    new UnreadResources(run).recordedAfter(context, withPulumiLifecycle(nixClosureResource), error);
  } finally {
    run.clear();
  }
  expect(warnings).toEqual([expect.stringMatching(/address .* of the last up\..* run up\.$/)]);
});

test("a removal says so too, before it offers to forget the host", async () => {
  const removal = withForgetRemedy({ host: "h" }, () => Promise.reject(unreachable));
  await expect(removal).rejects.toThrow(/address .* of the last up.*\n.*forget: true/);
});

test.each([true, false])(
  "the claim of a renamed stack leads to the guide (shared: %s)",
  (shared) => {
    const lines = ["hostname\th", "clock\t1", "memory-kib\t1", "disk-free-kib\t1", "probed"];
    const empty = parseHostFacts("h", [`machine-id\t${machineId}`, ...lines], 1);
    const before = urnOf("dev", "Hypervisor");
    const wanted = {
      host: "h",
      shared,
      wants: [vmReservationSchema.parse({ name: "web", memoryMiB: 1 })],
    };
    const record = makeSharedTenancy(empty, before, wanted.wants, undefined, {}, {});
    const facts = { ...empty, records: new Map([[`hosts/${sharedTenancyName(before)}`, record]]) };
    const context = contextOf(urnOf("prod", "Hypervisor"));
    expect(() => refuseTakenHost(context, wanted, facts, undefined)).toThrow(
      /stack dev of project p[^]*docs\/import\.md#a-renamed-stack/,
    );
  },
);
