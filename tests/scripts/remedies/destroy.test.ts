/** `destroy` and `purge` with the real scripts. The stack of site.ts takes the place of Pulumi. */
import * as fs from "node:fs";
import { prefixOf } from "../../../base/urn";
import { destroy } from "../../../cli/commands/destroy";
import { purge } from "../../../cli/commands/purge";
import { runEngine } from "../../../cli/progress/engine";
import { withHosts } from "../../../cli/state/state";
import type { StackState } from "../../../cli/state/state";
import type { Terminal } from "../../../cli/terminal";
import { StackHosts, parseConfig } from "../../../provider/operations";
import { GUARD, THOROUGH, soakTest } from "../../selection";
import { box, endpointOf, expectData, host, key, newStack, operator } from "./site";
import { programOf, stack, useStack, withVar } from "./site";

const mockSite: { vms: object[]; cluster: object } = { vms: [], cluster: { name: "home" } };
const mockRequireSameState = jest.fn();
jest.mock("../../../cli/progress/engine", () => ({ runEngine: jest.fn() }));
jest.mock("../../../cli/state/state", () => ({ withHosts: jest.fn() }));
jest.mock("../../../cli/state/site", () => ({ readSiteQuietly: () => mockSite }));
jest.mock("../../../cli/state/pulumi", () => ({
  ...jest.requireActual<object>("../../../cli/state/pulumi"),
  watchState: () => mockRequireSameState,
}));

useStack();
const guardTest = (title: string, run: () => Promise<void>): void =>
  (THOROUGH ? test : soakTest)(`${title} ${GUARD}`, run);

let printed = "";
let protect = false;
const print = (text: string): void => void (printed += `${text}\n`);
const terminal: Terminal = {
  print,
  note: print,
  paint: (_, text) => text,
  during: (_, work) => work(),
};

function currentState(): StackState {
  const prefix = prefixOf({ stack: "lab", project: "model" });
  const hosts = JSON.stringify({ hv1: endpointOf(host) });
  const config = parseConfig({ hosts, agent: "false", privateKey: key.privateKey });
  const resources = [...stack.state].map(([title, recorded]) => {
    const [kind = "", name = ""] = title.split(" ");
    const type = `microvm:index:${kind}`;
    return { ...recorded, type, urn: `${prefix}${type}::${name}`, protect, retainOnDelete: false };
  });
  return { config, prefix, resources, ...(resources.length > 0 && { declared: resources }) };
}

function engineDoes(work: () => Promise<unknown>, code = 0): void {
  jest.mocked(runEngine).mockImplementation(async () => {
    await work();
    return { code, signal: null, stdout: "", stderr: "" };
  });
}

beforeEach(() => {
  printed = "";
  protect = false;
  mockSite.vms = [];
  engineDoes(() => stack.destroy());
  jest.mocked(withHosts).mockImplementation((_terminal, _flags, work) => {
    const state = currentState();
    const hosts = new StackHosts(state, new AbortController().signal);
    return work(hosts, state).finally(() => hosts.close());
  });
});

const has = (path: string): boolean => fs.existsSync(box.path(path));
const traces = (): string[] => Object.keys(box.contents()).filter((path) => path.includes("kc1"));
const runDestroy = (erase = true, confirm = "lab") =>
  destroy(terminal, { directory: ".", stack: "lab", erase, confirm });
const runPurge = (names: string[], erase = true, confirm = names) =>
  purge(terminal, names, { directory: ".", stack: "lab", erase, confirm });

/** Returns a function that lists the locks that were exclusive while the image was deleted. */
function watchLocks(): () => string {
  const probe = `flock -ns ${box.path("run/locks")}/$lock true || echo $lock`;
  const list = `for lock in claims host; do ${probe}; done >${box.path("held")}`;
  box.stub("rm", `case $* in */var.img) ${list} ;; esac\nPATH=$REAL_PATH exec rm "$@"`);
  return () => fs.readFileSync(box.path("held"), "utf8").trim();
}

const VM = { name: "kc1", volumes: [], shares: [] };
const SPARED: Record<string, () => void> = {
  "the site protects": () => mockSite.vms.push({ ...VM, protect: true }),
  "another VM shares": () =>
    mockSite.vms.push({ ...VM, name: "b", shares: [{ source: "/var/lib/microvms/kc1/etc" }] }),
  "was imported": () => {
    fs.mkdirSync(box.path("state/imported"), { recursive: true });
    box.write("state/imported/kc1", "");
  },
};

describe("destroy", () => {
  test("keeps the data, and a later --erase leaves nothing", async () => {
    await runDestroy(false);
    expect(printed).toMatch(/To remove:\n +hv1: VM kc1\nTo keep:\n.*var.img\n.*kc1\/etc\n/);
    expectData();
    const heldLocks = watchLocks();
    await runDestroy();
    expect(heldLocks()).toBe("claims");
    expect(printed).toMatch(/Data to erase for good:\n.*var.img\n.*kc1\/etc\n/);
    expect(traces()).toEqual([]);
  });

  guardTest("names the loss that the site asks for, also without --erase", async () => {
    await operator.up(withVar({ onDelete: "delete" }));
    await expect(runDestroy(false, "no")).rejects.toThrow("the answer was not lab");
    expect(printed).toMatch(/for good:\n.*var.img \(onDelete: delete\)\nTo keep:\n.*kc1\/etc\n/);
    await operator.up({ hypervisor: { erase: { spared: [] } } });
    await runDestroy(false);
    expect(printed).toMatch(/for good:\n.*var.img\n.*kc1\/etc\n/);
    expect(traces()).toEqual([]);
  });

  guardTest("--erase leaves another stack on the host as it is", async () => {
    await operator.up({ hypervisor: { shared: true } });
    const theirs = { name: "kx1", hypervisor: { shared: true } };
    const [, other] = newStack("lab2");
    await other.up(theirs);
    await runDestroy();
    expect(traces()).toEqual([]);
    await other.expectEmptyPreview(theirs);
  });

  guardTest("--erase keeps the backups of VMs that have no state and no claim", async () => {
    fs.mkdirSync(box.path("state/backups/home"), { recursive: true });
    box.write("state/backups/home/first", "");
    fs.rmSync(box.path("state/hosts/host.json"));
    stack.state.clear();
    await runDestroy();
    expectData();
    expect(has("state/backups/home/first")).toBe(true);
  });

  const REFUSED: Record<string, () => unknown> = {
    "the stack protects": () => (protect = true),
    "is not in its state": () => stack.state.clear(),
    "its claim has changed": () => fs.rmSync(box.path("state/hosts/host.json")),
    "another run": () => mockRequireSameState.mockRejectedValueOnce(new Error("another run")),
    "did not finish": () => engineDoes(() => stack.destroy(), 1),
    "is in use by this stack": () => engineDoes(() => operator.up({ vm: null })),
  };
  for (const [reason, prepare] of Object.entries(REFUSED)) {
    guardTest(`--erase erases nothing: ${reason}`, async () => {
      prepare();
      await expect(runDestroy()).rejects.toThrow(reason);
      expectData();
    });
  }
});

for (const [reason, prepare] of Object.entries(SPARED)) {
  guardTest(`both commands keep the data of a VM that ${reason}`, async () => {
    prepare();
    await runDestroy();
    expect(printed).toMatch(/To keep:\n +hv1: the data of kc1 [^]*erased, except kc1/);
    await expect(runPurge(["kc1"])).rejects.toThrow("keeps the data of kc1");
    expectData();
  });
}

describe("purge", () => {
  guardTest("takes several names, and each needs its confirmation", async () => {
    await operator.up({ volumes: { var: {}, b: {} } });
    await operator.up({ vm: null });
    const names = ["kc1.var", "kc1.b"];
    await expect(runPurge(names, false, ["kc1.var"])).rejects.toThrow("kc1.b is not confirmed");
    await expect(runPurge(["kc1"], false)).rejects.toThrow("no host has an orphan kc1");
    expectData();
    await runPurge(names, false);
    expect(fs.readdirSync(box.path("microvms/kc1"))).toEqual(["etc"]);
  });

  guardTest("--erase takes one removed VM with its /etc, and nothing else", async () => {
    await stack.up({ ...programOf({}), ...programOf({ name: "kc10" }) });
    await expect(runPurge(["kc1"])).rejects.toThrow("still part of the stack");
    await operator.up({ vm: null });
    for (const name of ["", "kc1.var", "kc*"]) {
      await expect(runPurge([name])).rejects.toThrow("not the name of a VM");
    }
    mockRequireSameState.mockRejectedValueOnce(new Error("another run"));
    await expect(runPurge(["kc1"])).rejects.toThrow("another run");
    expectData();
    const heldLocks = watchLocks();
    await runPurge(["kc1"]);
    expect(heldLocks()).toBe("host");
    expect(traces().filter((path) => !path.includes("kc10"))).toEqual([]);
    expect(["microvms/kc10/var.img", "microvms/kc10/etc"].map(has)).toEqual([true, true]);
    await operator.expectEmptyPreview({ vm: null });
  });

  guardTest("--erase keeps a VM that only the state lacks", async () => {
    stack.state.clear();
    await expect(runPurge(["kc1"])).rejects.toThrow("was not in the state");
    expectData();
  });
});
