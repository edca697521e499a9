/** A removal while a host without VMs is in maintenance. Hosts and backend are in memory. */
import { copyDownCommand, copySweepCommand } from "../../../../operations/copies/command";
import { CopyStackBackend } from "../../../../operations/lock/backend";
import { withOpenHosts } from "../../../../operations/stack/stackHosts";
import { makeStdioTerminal } from "../../../../operations/terminal/terminal";

jest.mock("../../../../operations/lock/lock", () => ({
  CopyHolderLock: class {
    acquire = () => Promise.resolve(true);
    release = () => Promise.resolve();
  },
}));
jest.mock("../../../../operations/stack/stackHosts");
jest.mock("../../../../operations/stack/site");
jest.mock("../../../../operations/pulumi/config");
jest.mock("../../../../operations/copies/hosts", () => ({
  findRemovalHosts: () => ({
    config: { identityFiles: [] },
    hosts: ["hv1", "hv2"],
    required: ["hv1"],
    isCopy: true,
  }),
}));

/** `dev-1` of `pr-1`, with records on both hosts. hv2 is in maintenance. */
function leasedCopy() {
  const leases = new Map([["dev-1", '{"holder":"pr-1","expires":"2999-01-01T00:00:00Z"}']]);
  const records = new Set(["hv1", "hv2"]);
  const closed = new Set(["hv2"]);
  const backend = {
    base: "dev",
    directory: ".",
    heldLocks: new Set(),
    qualified: (stack: string) => stack,
    stacks: () => [...leases.keys()],
    tags: (stack: string) => ({ "pulumi-microvm:lease": leases.get(stack) }),
    setTag: (stack: string, _tag: string, lease: string) => leases.set(stack, lease),
    requireIdle: () => undefined,
    export: () => '{"deployment":{}}',
    remove: (stack: string) => leases.delete(stack),
  };
  const hosts = {
    pool: {},
    objectsOf: (_stack: object, names: string[]) =>
      names.some((name) => closed.has(name))
        ? Promise.reject(new Error("in maintenance"))
        : Promise.resolve(names.filter((name) => records.has(name)).map(() => ({ isCopy: true }))),
    removeCopy: (_stack: object, names: string[]) =>
      Promise.resolve(names.map((name) => records.delete(name))),
  };
  jest.spyOn(CopyStackBackend, "open").mockResolvedValue(backend);
  jest.mocked(withOpenHosts).mockImplementation((_stack, _signal, work) => work(hosts));
  return { leases, records, closed };
}

afterEach(() => jest.restoreAllMocks());

async function run(verb: string): Promise<string> {
  const lines: string[] = [];
  const print = (text: string): void => void lines.push(text);
  const terminal = { ...makeStdioTerminal(), print, note: print };
  const flags = { directory: ".", stack: "dev" };
  const ended =
    verb === "down" ? copyDownCommand(terminal, "pr-1", flags) : copySweepCommand(terminal, flags);
  expect(await ended).toBe(0);
  return lines.join("\n");
}

test.each(["down", "sweep"])("a later %s removes the record on a skipped host", async (verb) => {
  const { leases, records, closed } = leasedCopy();
  expect(await run("down")).toMatch(/except for its record on hv2[^]*copy down pr-1/);
  expect(await run(verb)).not.toMatch(/was removed|has no temporary|has expired/);
  expect([...records]).toEqual(["hv2"]);

  closed.clear();
  expect(await run(verb)).toContain("dev-1 of pr-1 was removed");
  expect([...records, ...leases.keys()]).toEqual([]);
});
