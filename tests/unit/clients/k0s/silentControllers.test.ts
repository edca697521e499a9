/** How often a preview tries to log in to controllers that do not run or do not answer. */
import { PassThrough } from "node:stream";
import { Client } from "../../../../src/clients/ssh/client";
import { ProviderError } from "../../../../src/base/errors";
import { parseHostFacts } from "../../../../src/clients/host/facts/hostFacts";
import type { HostFacts } from "../../../../src/clients/host/facts/hostFacts";
import { GuestLogin } from "../../../../src/clients/host/guestLogin";
import type { HostClient } from "../../../../src/clients/host/host";
import { HostPool } from "../../../../src/provider/lifecycle/pool";
import { localConfigSchema } from "../../../../src/base/configSchema";
import { login } from "../../../../src/clients/ssh/connection";
import { Wait, within } from "../../../../src/base/wait";
import type { Context } from "../../../../src/provider/lifecycle/resource";
import { k0sNodeResource } from "../../../../src/provider/resources/k0sNode";
import { vmsFacts } from "../../../grpc/vmFacts";
import { contextOf } from "../../provider/context";
import { wantedOf } from "../../provider/clusterStandIns";

jest.mock("../../../../src/clients/ssh/connection");

const hostKey = "ssh-ed25519 AAAA";
const members = {
  kc1: { host: "h", address: "198.18.0.21", role: "controller" },
  kc2: { host: "h", address: "198.18.0.22", role: "controller" },
};

let context: Context;
let hypervisor: HostClient;
/** The address of each login that was tried. */
let logins: string[];

beforeEach(() => {
  const h = { address: "192.0.2.1", user: "root", hostKey };
  const cluster = { name: "production", members, drain: {} };
  const pool = new HostPool(localConfigSchema.parse({ hosts: { h }, agent: false, cluster }));
  context = { ...contextOf("urn"), pool, deadline: Date.now() + 5_000 };
  hypervisor = pool.get("h");
  logins = [];
  jest
    .mocked(login)
    .mockImplementation(({ open }) => open().then(() => new Client(new PassThrough(), "root")));
  jest.spyOn(hypervisor, "stream").mockImplementation((call, address) => {
    logins.push(address);
    return new Wait("h", call).until(new Promise<never>(() => undefined));
  });
});
afterEach(() => jest.useRealTimers());

/** The host has no VM kc2. */
const factsOf = (active: "active" | "inactive"): HostFacts =>
  parseHostFacts("h", vmsFacts([{ name: "kc1", phase: "ready", active, hostKey }]), 1);

test("no resource logs in to controllers whose VMs do not run", async () => {
  jest.spyOn(hypervisor, "read").mockResolvedValue(factsOf("inactive"));
  for (const wanted of [wantedOf("kw1"), wantedOf("kw2")]) {
    expect(await k0sNodeResource.observe(context, wanted, undefined)).toBeUndefined();
    await k0sNodeResource.refuse?.(context, wanted, undefined, undefined, undefined);
  }
  await expect(context.pool.cluster().observe(context)).rejects.toMatchObject({
    reason: "unreachable",
    what:
      "production: no controller of the cluster answers: " +
      "kc1 (198.18.0.21): its VM does not run on h; kc2 (198.18.0.22): its VM does not run on h",
  });
  expect(logins).toEqual([]);
});

test("a controller on an unreachable hypervisor does not count as stopped", async () => {
  const lost = new ProviderError("unreachable", "h: cannot be reached");
  jest.spyOn(hypervisor, "read").mockRejectedValue(lost);
  await expect(context.pool.cluster().observe(context)).rejects.toThrow(
    "no controller of the cluster answers: h: cannot be reached; h: cannot be reached",
  );
});

test.each([
  ["Connection refused", /still booting, or its sshd has failed/],
  ["No route to host", /still booting, hangs, or does not have this address/],
])("a guest's cause has its remedy: %s", async (cause, remedy) => {
  jest.spyOn(hypervisor, "read").mockResolvedValue(factsOf("active"));
  jest.spyOn(hypervisor, "stream").mockRejectedValue(new ProviderError("unreachable", cause));
  const guest = { name: "kc1", address: members.kc1.address };
  const guestLogin = new GuestLogin(hypervisor, guest, context.pool.config, () => false);
  await expect(guestLogin.attempt(new Wait("kc1", context))).rejects.toThrow(remedy);
});

test("resources share the silence of a guest until the process changes something", async () => {
  jest.useFakeTimers();
  jest.spyOn(hypervisor, "read").mockResolvedValue(factsOf("active"));
  const guest = context.pool.guest("h", { name: "kc1", address: members.kc1.address });
  /** The number of logins that were tried for a read. */
  const loginsOfRead = async (): Promise<number> => {
    logins = [];
    jest
      .mocked(login)
      .mockImplementation(({ open }) => open().then(() => new Client(new PassThrough(), "root")));
    const reading = guest.read(within(context, 20));
    await Promise.all([
      expect(reading).rejects.toBeInstanceOf(ProviderError),
      jest.advanceTimersByTimeAsync(20_000),
    ]);
    return logins.length;
  };
  expect(await loginsOfRead()).toBeGreaterThan(0);
  expect(await loginsOfRead()).toBe(0);
  // It may have started the VM.
  context.pool.isChanging = true;
  expect(await loginsOfRead()).toBeGreaterThan(0);
});

test("a guest whose login is slow is not silent", async () => {
  jest.useFakeTimers();
  jest.spyOn(hypervisor, "read").mockResolvedValue(factsOf("active"));
  jest.spyOn(hypervisor, "stream").mockImplementation(() => Promise.resolve(new PassThrough()));
  const client = new Client(new PassThrough(), "root");
  const slowLogin = (): Promise<Client> =>
    new Promise((resolve) => setTimeout(() => resolve(client), 25_000));
  jest.mocked(login).mockImplementation((_guest, _config, wait) => wait.until(slowLogin()));
  const guest = { name: "kc1", address: members.kc1.address };
  const guestLogin = new GuestLogin(hypervisor, guest, context.pool.config, () => false);
  const open = (seconds: number): Promise<Client> =>
    guestLogin.open(new Wait("kc1", within(context, seconds)));
  await Promise.all([
    expect(open(20)).rejects.toMatchObject({ reason: "deadline" }),
    jest.advanceTimersByTimeAsync(20_000),
  ]);
  await Promise.all([
    expect(open(60)).resolves.toBe(client),
    jest.advanceTimersByTimeAsync(25_000),
  ]);
});
