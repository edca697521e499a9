/** Who gets a copy, and when it is erased. Hosts and backend are in memory. */
import { sha256 } from "../../../../src/base/hash";
import type { StackName } from "../../../../src/base/urn";
import {
  temporaryDownCommand,
  temporarySweepCommand,
} from "../../../../src/temporaryClusters/commands/command";
import { temporaryUpCommand } from "../../../../src/temporaryClusters/commands/command";
import { removeTemporaryCluster } from "../../../../src/temporaryClusters/commands/remove";
import { TaggedStackBackend } from "../../../../src/commands/lock/backend";
import { withOpenHosts } from "../../../../src/commands/stack/stackHosts";
import { makeStdioTerminal } from "../../../../src/commands/terminal/terminal";

const mockAcquire = jest.fn<boolean, []>();
jest.mock("../../../../src/commands/lock/lock", () => ({
  HeartbeatLock: class {
    acquire = () => Promise.resolve(mockAcquire());
    release = () => Promise.resolve();
  },
}));
jest.mock("../../../../src/commands/stack/stackHosts");
jest.mock("../../../../src/temporaryClusters/commands/remove");
jest.mock("../../../../src/commands/stack/site", () => ({
  siteFile: () => ({ file: "dev.yaml" }),
  readWholeSite: () => ({ model: { copies: { count: 2, lifetimeSeconds: 60 } } }),
  loadSiteModel: () => ({}),
  hostsConfig: () => ({}),
}));
jest.mock("../../../../src/commands/pulumi/config");
jest.mock("../../../../src/commands/deploy/result", () => ({ endUp: () => 0 }));
jest.mock("../../../../src/temporaryClusters/commands/hosts", () => ({
  findRemovalHosts: () => ({
    config: { identityFiles: [] },
    hosts: ["hv1", "hv2"],
    required: ["hv1"],
    isTemporary: true,
  }),
}));

const LEASE_TAG = "pulumi-microvm:lease";
const PAST = "2001-01-01T00:00:00Z";
const FUTURE = "2999-01-01T00:00:00Z";
const OBJECTS = { hasLease: true, holderSha256: sha256("pr-1") };
const leaseOf = (holder: string, expires: string): string => JSON.stringify({ holder, expires });

/** `dev-1` of `pr-1`, with records on both hosts. `steps` gets each removal and deployment. */
function leasedCopy(expires = FUTURE) {
  const leases = new Map<string, string | undefined>([["dev-1", leaseOf("pr-1", expires)]]);
  const records = new Set(["hv1", "hv2"]);
  const inMaintenance = new Set<string>();
  const steps: string[] = [];
  const backend = {
    base: "dev",
    directory: ".",
    heldLocks: new Set(),
    qualified: (stack: string) => stack,
    stacks: () => [...leases.keys()],
    create: (stack: string) => {
      if (leases.has(stack)) return false;
      leases.set(stack, undefined);
      return true;
    },
    tags: (stack: string) => (leases.has(stack) ? { [LEASE_TAG]: leases.get(stack) } : undefined),
    setTag: (stack: string, tag: string, lease: string) => {
      if (tag === LEASE_TAG) leases.set(stack, lease);
      return Promise.resolve();
    },
    requireIdle: () => undefined,
    export: () => '{"deployment":{}}',
    remove: (stack: string) => leases.delete(stack),
    withEngine: (stack: string) => {
      steps.push(`deploy ${stack}`);
      return { state: "deployed" };
    },
  };
  const hosts = {
    pool: {},
    objectsOf: ({ stack }: StackName, names = ["hv1", "hv2"]) => {
      if (names.some((name) => inMaintenance.has(name))) {
        return Promise.reject(new Error("in maintenance"));
      }
      const found = names.filter((name) => stack === "dev-1" && records.has(name));
      return Promise.resolve(found.map((host) => ({ ...OBJECTS, host, expires })));
    },
  };
  jest.mocked(removeTemporaryCluster).mockImplementation((_hosts, { stack }, names) => {
    steps.push(`erase ${stack}`);
    for (const name of names ?? ["hv1", "hv2"]) records.delete(name);
    return Promise.resolve([]);
  });
  jest.spyOn(TaggedStackBackend, "open").mockResolvedValue(backend);
  jest.mocked(withOpenHosts).mockImplementation((_stack, _signal, work) => work(hosts));
  return { backend, leases, records, inMaintenance, steps };
}

beforeEach(() => mockAcquire.mockReset().mockReturnValue(true));
afterEach(() => jest.restoreAllMocks());

async function run(verb: "up" | "down" | "sweep", holder = "pr-1"): Promise<string> {
  const lines: string[] = [];
  const print = (text: string): void => void lines.push(text);
  const terminal = { ...makeStdioTerminal(), print, note: print };
  const flags = { directory: ".", stack: "dev" };
  const commands = {
    up: () => temporaryUpCommand(terminal, holder, flags),
    down: () => temporaryDownCommand(terminal, holder, flags),
    sweep: () => temporarySweepCommand(terminal, flags),
  };
  expect(await commands[verb]()).toBe(0);
  return lines.join("\n");
}

test.each(["down", "sweep"] as const)(
  "a later %s removes the record on a skipped host",
  async (verb) => {
    const { leases, records, inMaintenance } = leasedCopy();
    inMaintenance.add("hv2");
    expect(await run("down")).toMatch(/except for its record on hv2[^]*copy down pr-1/);
    expect(await run(verb)).not.toMatch(/was removed|has no temporary|has expired/);
    expect([...records]).toEqual(["hv2"]);

    inMaintenance.clear();
    expect(await run(verb)).toContain("dev-1 of pr-1 was removed");
    expect([...records, ...leases.keys()]).toEqual([]);
  },
);

test("an expired copy is erased before its next holder gets it", async () => {
  const { leases, steps } = leasedCopy(PAST);
  await run("up", "pr-2");
  expect(steps).toEqual(["erase dev-1", "deploy dev-1"]);
  expect(leases.get("dev-1")).toContain('"holder":"pr-2"');
});

test("so are the leftovers of an expired copy that has no stack", async () => {
  const { leases, steps } = leasedCopy(PAST);
  leases.clear();
  await run("up", "pr-2");
  expect(steps).toEqual(["erase dev-1", "deploy dev-1"]);
});

test("before its expiry, another holder gets the next number", async () => {
  const { leases, steps } = leasedCopy();
  await run("up", "pr-2");
  expect(steps).toEqual(["deploy dev-2"]);
  expect(leases.get("dev-1")).toBe(leaseOf("pr-1", FUTURE));
});

test("a holder gets no second copy", async () => {
  const { leases, steps } = leasedCopy();
  await run("up");
  expect(steps).toEqual(["deploy dev-1"]);
  expect([...leases.keys()]).toEqual(["dev-1"]);
});

test("a number that another caller takes first stays that caller's", async () => {
  const { backend, leases, records, steps } = leasedCopy();
  records.clear();
  jest.spyOn(backend, "stacks").mockReturnValueOnce([]);
  await run("up", "pr-2");
  expect(steps).toEqual(["deploy dev-2"]);
  expect(leases.get("dev-1")).toBe(leaseOf("pr-1", FUTURE));
});

test.each(["up", "down"] as const)("%s changes nothing without the holder's lock", async (verb) => {
  const { steps } = leasedCopy(PAST);
  mockAcquire.mockReturnValue(false);
  await expect(run(verb)).rejects.toThrow("another command works for pr-1");
  expect(steps).toEqual([]);
});

test.each([
  ["was renewed", leaseOf("pr-1", FUTURE)],
  ["has a new holder", leaseOf("pr-2", FUTURE)],
  ["has expired for another holder", leaseOf("pr-2", PAST)],
])("a sweep keeps a copy that %s since it read the lease", async (_, lease) => {
  const { leases, steps } = leasedCopy(PAST);
  mockAcquire.mockImplementationOnce(() => {
    leases.set("dev-1", lease);
    return true;
  });
  await run("sweep");
  expect(steps).toEqual([]);
  expect(leases.get("dev-1")).toBe(lease);
});
