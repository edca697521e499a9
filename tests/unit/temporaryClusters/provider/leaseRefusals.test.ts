/** What the claims of copies and of lasting stacks mean for each other. */
import { makeOwnershipRecord } from "../../../../src/base/ownership";
import { parseProviderConfig } from "../../../../src/base/parseConfig";
import { parseHostFacts } from "../../../../src/clients/host/facts/hostFacts";
import type { HostFacts } from "../../../../src/clients/host/facts/hostFacts";
import { tenancyLeaseLabel } from "../../../../components/lifetime";
import { inputs } from "../../../../src/contract/resources/hypervisor";
import { HostPool } from "../../../../src/provider/lifecycle/pool";
import { findMemoryShortage } from "../../../../src/provider/resources/hypervisor/capacity";
import { refuseLeaseBlockingStack } from "../../../../src/temporaryClusters/provider/leaseRefusals";
import { sharedTenancyName } from "../../../../src/provider/resources/hypervisor/hostRecords";
import {
  collectHostDemand,
  freeHostCapacity,
  shortageAtStart,
} from "../../../../src/provider/resources/hypervisor/demand";
import { refuseUnsafeReboot } from "../../../../src/provider/resources/nixosSystem/refusals";
import { vmFacts } from "../../../grpc/vmFacts";

const urn = (stack: string): string => `urn:pulumi:${stack}::site::microvm:index:Hypervisor::hv1`;
const GIB = 1024;
const wants = (gib: number, more = {}) => ({
  wants: [{ name: "a", memoryMiB: gib * GIB, ...more }],
});

/** A host of 48 GiB with these claims, on which a member of dev-1 runs. */
function host(claims: Record<string, object>): HostFacts {
  const vm = { name: "w1", phase: "ready", active: "active", hostKey: "ssh-ed25519 AAAA" } as const;
  const facts = parseHostFacts("hv1", vmFacts({ ...vm, urn: urn("dev-1"), member: "dev-1" }), 1);
  const records = new Map([...facts.records].filter(([key]) => key.startsWith("vms/")));
  for (const [stack, claim] of Object.entries(claims)) {
    records.set(
      `hosts/${sharedTenancyName(urn(stack))}`,
      makeOwnershipRecord(urn(stack), { wants: [], ...claim }),
    );
  }
  return { ...facts, memoryKiB: 48 * GIB * 1024, records };
}

describe("the memory of a shared host", () => {
  const HALF = { ...wants(24), memoryLimitMiB: 24 * GIB };
  const STOPPED = { ...wants(30, { freesMemory: true }), reserveMiB: 0 };
  const COPY = { ...wants(24), copyOf: "dev" };
  test.each<[string, object, Record<string, object>, RegExp]>([
    ["two halves", HALF, { b: wants(24) }, /this site reserves 12288 MiB/],
    ["two halves that exist", HALF, { own: wants(24), b: wants(24) }, /^fits/],
    ["a small part", { ...wants(4), memoryLimitMiB: 4 * GIB }, { b: wants(32) }, /^fits/],
    ["no limits", wants(24), { b: wants(24) }, /^fits/],
    ["another's reserve", wants(24), { b: { ...wants(24), reserveMiB: 1 } }, /b of.* reserves 1 /],
    ["a start", { ...wants(30), reserveMiB: 1 }, { own: STOPPED, b: wants(18) }, /reserves 1 /],
    ["a smaller start", wants(8), { own: STOPPED, b: wants(28) }, /its previous memory/],
    ["a copy beside a stopped cluster", COPY, { b: STOPPED }, /^fits/],
  ])("%s", (_, site, claims, expected) => {
    const wanted = inputs.parse({ host: "hv1", bridge: "br0", nic: "e", shared: true, ...site });
    const facts = host(claims);
    expect(
      findMemoryShortage(facts, collectHostDemand(facts, wanted, urn("own"))) ?? "fits",
    ).toMatch(expected);
  });
});

test("the memory that is left respects the limit, other stacks and the reserve", () => {
  const site = { ...wants(20), memoryLimitMiB: 24 * GIB, shared: true };
  const wanted = inputs.parse({ host: "hv1", bridge: "br0", nic: "e", ...site });
  const beside = (gib: number) =>
    freeHostCapacity(host({ b: wants(gib) }), wanted, urn("own")).memoryMiB;
  expect([1, 15, 20].map(beside)).toEqual([4 * GIB, GIB, 0]);
});

test("a stop warns if the start would meet the reserve", () => {
  const site = { ...wants(20, { freesMemory: true }), memoryLimitMiB: 24 * GIB, shared: true };
  const wanted = inputs.parse({ host: "hv1", bridge: "br0", nic: "e", ...site });
  const beside = (gib: number) =>
    shortageAtStart(host({ own: wants(20), b: wants(gib) }), wanted, urn("own"));
  expect([beside(20), beside(16)]).toEqual([expect.stringContaining("reserves 12288"), undefined]);
});

test("a copy stays away from VMs without a claim", () => {
  expect(() => refuseLeaseBlockingStack(urn("dev-2"), "hv1", host({}))).toThrow(
    /dev-1.*no tenancy/,
  );
  expect(() => refuseLeaseBlockingStack(urn("dev-2"), "hv1", host({ "dev-1": {} }))).not.toThrow();
});

test("the refusal of a reboot names holder and expiry, as text", () => {
  const text = tenancyLeaseLabel({
    lease: { holder: 'a"\n\u001b[2J<{%reset%}>', expires: "2030-01-01T00:00:00Z" },
  });
  const lease = Buffer.from(text ?? "").toString("base64");
  const facts = host({ "dev-1": { copy: { of: "dev", clusters: [], lease } } });
  const context = { urn: urn("prod"), pool: new HostPool(parseProviderConfig({ hosts: "{}" })) };
  expect(() => refuseUnsafeReboot(context, { host: "hv1", toplevel: "new" }, facts)).toThrow(
    "VM w1 of stack dev-1 of project site (a temporary cluster, held by " +
      String.raw`"a\"\n\u001b[2J\u003c{%reset%}>" until 2030-01-01T00:00:00Z)`,
  );
});
