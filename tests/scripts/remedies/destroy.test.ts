/** `destroy` and `purge` with the real scripts. The stack of site.ts takes the place of Pulumi. */
import * as fs from "node:fs";
import { parseProviderConfig } from "../../../src/base/parseConfig";
import { urnPrefixForStack } from "../../../src/base/urn";
import { destroyCommand } from "../../../src/commands/erase/destroy";
import { purgeCommand } from "../../../src/commands/erase/purge";
import { exitCodeForError, errorText } from "../../../src/commands/terminal/errors";
import { runPulumiDestroy } from "../../../src/commands/plan/progress/destroy";
import { confirmByTypingName } from "../../../src/commands/terminal/question";
import { readRecordedState, withStackHosts } from "../../../src/commands/stack/state";
import type { StackState } from "../../../src/commands/stack/state";
import type { Terminal } from "../../../src/commands/terminal/terminal";
import { NOTHING_CONFIRMED } from "../../../src/contract/confirmation";
import { StackHosts } from "../../../src/commands/stack/stackHosts";
import { observeStack } from "../../../src/commands/status/observe";
import { statusOf } from "../../unit/commands/status/statusOf";
import { GUARD, THOROUGH, soakTest } from "../../selection";
import { box, endpointOf, expectData, host, key, newStack, operator } from "./site";
import { IMAGE, STOPPED, programOf, stack, useStack, withVar } from "./site";
import type { Site } from "./site";

const mockSite: { hypervisors: object[]; vms: object[]; cluster: object; onDestroy?: string } = {
  hypervisors: [{ name: "hv1" }],
  vms: [],
  cluster: { name: "home" },
};
const mockRequireSameState = jest.fn();
jest.mock("../../../src/commands/plan/progress/destroy", () => ({ runPulumiDestroy: jest.fn() }));
jest.mock("../../../src/commands/terminal/question", () => ({ confirmByTypingName: jest.fn() }));
jest.mock("../../../src/commands/stack/state", () => ({
  withStackHosts: jest.fn(),
  readRecordedState: jest.fn(),
}));
jest.mock("../../../src/commands/stack/behind", () => ({ refuseOutdatedCheckout: jest.fn() }));
jest.mock("../../../src/commands/pulumi/stackLock", () => ({ refuseLockedStack: jest.fn() }));
jest.mock("../../../src/commands/stack/site", () => ({ readSiteQuietly: () => mockSite }));
jest.mock("../../../src/commands/pulumi/stacks", () => ({
  ...jest.requireActual<object>("../../../src/commands/pulumi/stacks"),
  watchState: () => mockRequireSameState,
}));

const realQuestion = jest.requireActual<{ confirmByTypingName: typeof confirmByTypingName }>(
  "../../../src/commands/terminal/question",
);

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
  const prefix = urnPrefixForStack({ stack: "lab", project: "model" });
  const hosts = JSON.stringify({ hv1: endpointOf(host) });
  const config = parseProviderConfig({ hosts, agent: "false", privateKey: key.privateKey });
  const resources = [...stack.state].map(([title, recorded]) => {
    const [kind = "", name = ""] = title.split(" ");
    const type = `microvm:index:${kind}`;
    return { ...recorded, type, urn: `${prefix}${type}::${name}`, protect, retainOnDelete: false };
  });
  return { config, prefix, resources, ...(resources.length > 0 && { declared: resources }) };
}

function engineDoes(work: () => Promise<unknown>, code = 0): void {
  jest.mocked(runPulumiDestroy).mockImplementation(async (_output, _planned, { confirmation }) => {
    stack.confirmation = work === destroyStack ? confirmation : undefined;
    try {
      await work();
      return { code, signal: null, stdout: "", stderr: "" };
    } finally {
      stack.confirmation = undefined;
    }
  });
}
const destroyStack = (): Promise<void> => stack.destroy();

/** Makes a change between the next question and its answer. */
function beforeAnswer(change: () => unknown): void {
  jest.mocked(confirmByTypingName).mockImplementationOnce(async () => {
    await change();
  });
}

beforeEach(() => {
  printed = "";
  protect = false;
  mockSite.vms = [];
  mockSite.onDestroy = "erase";
  stack.confirmation = undefined;
  engineDoes(destroyStack);
  jest.mocked(confirmByTypingName).mockImplementation(realQuestion.confirmByTypingName);
  jest.mocked(readRecordedState).mockImplementation(() => Promise.resolve(currentState()));
  jest.mocked(withStackHosts).mockImplementation((_terminal, _flags, work) => {
    const state = currentState();
    const hosts = new StackHosts(state, new AbortController().signal);
    return work(hosts, state).finally(() => hosts.close());
  });
});

const has = (path: string): boolean => fs.existsSync(box.path(path));
const traces = (): string[] => Object.keys(box.contents()).filter((path) => path.includes("kc1"));
const runDestroy = (erase = true, confirm = "lab") =>
  destroyCommand(terminal, { directory: ".", stack: "lab", erase, confirm });
const runPurge = (names: string[], erase = true, confirm = names) =>
  purgeCommand(terminal, names, { directory: ".", stack: "lab", erase, confirm });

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

  guardTest("deletes nothing that only an older state wants deleted", async () => {
    await operator.up(withVar({ onDelete: "delete" }));
    const older = new Map(stack.state);
    await operator.up(withVar({ onDelete: "retain" }));
    for (const [title, resource] of older) stack.state.set(title, resource);
    mockSite.onDestroy = "keep";
    const volumes = [{ name: "var", image: IMAGE, onDelete: "retain" }];
    for (const names of [{}, { name: "kc2", renamedFrom: "kc1" }]) {
      mockSite.vms = [{ ...VM, ...names, volumes }];
      await expect(runDestroy(false)).rejects.toThrow("delete for kc1.var, but its site keeps");
    }
    // As a plain `pulumi destroy`, which reads no site.
    await stack.destroy();
    expectData();
  });

  guardTest("does not erase a stack whose site no longer asks for that", async () => {
    await operator.up({ hypervisor: { erase: { spared: [] } } });
    beforeAnswer(() => (mockSite.onDestroy = "keep"));
    await expect(runDestroy(false)).rejects.toThrow("onDestroy: erase, but its site keeps");
    await operator.up({});
    await runDestroy(false);
    expectData();
  });

  for (const isPlainFirst of [true, false]) {
    const when = isPlainFirst ? "after a destroy" : "at once";
    guardTest(`with an older state and an older site, only --erase erases: ${when}`, async () => {
      await operator.up({ hypervisor: { erase: { spared: [] } } });
      const older = new Map(stack.state);
      // Only the host can tell this run that the site had `erase`.
      stack.state.clear();
      await operator.up({});
      for (const [title, resource] of older) stack.state.set(title, resource);
      if (isPlainFirst) {
        await runDestroy(false);
        expect(printed).toMatch(/To keep:\n.*var.img\n/);
        expectData();
      }
      await runDestroy();
      expect(traces()).toEqual([]);
    });
  }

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
    "the stack lab protects": () => (protect = true),
    "is not in its state": () => stack.state.clear(),
    "the stack's tenancy has changed": () => fs.rmSync(box.path("state/hosts/host.json")),
    "another run": () => mockRequireSameState.mockRejectedValueOnce(new Error("another run")),
    "did not finish": () => engineDoes(destroyStack, 1),
    "is in use by this stack": () => engineDoes(() => operator.up({ vm: null })),
  };
  for (const [reason, prepare] of Object.entries(REFUSED)) {
    guardTest(`--erase erases nothing: ${reason}`, async () => {
      prepare();
      const error: unknown = await runDestroy().catch((one: unknown) => one);
      expect(errorText(error)).toContain(reason);
      expect(exitCodeForError(error) === 4).toBe(reason === "is in use by this stack");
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
    expectData();
    const heldLocks = watchLocks();
    await runPurge(["kc1"]);
    expect(heldLocks()).toBe("host");
    expect(traces().filter((path) => !path.includes("kc10"))).toEqual([]);
    expect(["microvms/kc10/var.img", "microvms/kc10/etc"].map(has)).toEqual([true, true]);
    await operator.expectEmptyPreview({ vm: null });
  });

  guardTest("keeps what the site has and an older state lacks", async () => {
    mockSite.vms.push({ ...VM, hypervisor: "hv1", volumes: [{ ...VOLUME, protect: false }] });
    for (const title of ["MicroVm kc1", "Volume kc1-var"]) stack.state.delete(title);
    await expect(runPurge(["kc1"], false)).rejects.toThrow("the site has VM kc1 on hv1");
    await expect(runPurge(["kc1.var"], false)).rejects.toThrow("the site has volume kc1.var");
    await operator.up({});
    expectData();
    await operator.up({ vm: null });
    await runPurge(["kc1.var"], false);
    expect(has("microvms/kc1/var.img")).toBe(false);
  });

  guardTest("--erase keeps a VM that only the state lacks", async () => {
    stack.state.clear();
    await expect(runPurge(["kc1"])).rejects.toThrow("was not in the state");
    expectData();
  });
});

describe("the disk of an abandoned VM", () => {
  const NAME = "kc1.var-20270101T000000";
  const SET_ASIDE = "microvms/kc1/var.img.trash-20270101T000000";
  const WARNING = /Warning: .*last writes:\n {2}hv1: \S+var.img.trash-\w+\n.*#get-the-files/;

  async function setAside(): Promise<void> {
    const record = fs.readFileSync(box.path("state/volumes/kc1.var.json"), "utf8");
    fs.mkdirSync(box.path("state/trash"), { recursive: true });
    box.write(`state/trash/${NAME}.json`, record.replace('"ready"', '"abandoned"'));
    box.write(SET_ASIDE, "last writes");
    mockSite.vms.push({ ...VM, hypervisor: "hv1", volumes: [{ ...VOLUME, protect: false }] });
    await operator.expectEmptyPreview({});
  }

  test("is listed by status, whose purge warns and spares the new VM beside it", async () => {
    await setAside();
    const flags = { directory: box.path("."), stack: "lab" };
    const { text } = statusOf(
      (await observeStack(currentState(), flags, new AbortController().signal)) ?? {},
    );
    expect(text).toMatch(/only\s+copy[^]*var.img.trash-20270101T000000[^]*recovery.md#/);
    const image = "kc1.var-20270101T000000";
    const command = `purge ${image} --host hv1`;
    expect(text).toContain(command);

    await expect(runPurge(["kc1"])).rejects.toMatchObject({
      message: expect.stringContaining("still part of the stack"),
      remedy: expect.stringMatching(`^To erase only its old disks.* ${command}`),
    });

    beforeAnswer(() => expect(printed).toMatch(WARNING));
    await purgeCommand(terminal, [image], { ...flags, host: "hv1" });
    expect([has(SET_ASIDE), has(`state/trash/${NAME}.json`)]).toEqual([false, false]);
    expectData();
    await operator.expectEmptyPreview({});
  });

  test("is named before purge --erase asks", async () => {
    await setAside();
    await operator.up({ vm: null });
    beforeAnswer(() => expect(printed).toMatch(WARNING));
    await runPurge(["kc1"]);
    expect(traces()).toEqual([]);
  });

  test("is listed and erased by destroy --erase", async () => {
    await setAside();
    await runDestroy();
    expect(printed).toMatch(/Data to erase for good:\n(?: .*\n)*.*var.img.trash-20270101T000000/);
    expect(traces()).toEqual([]);
  });
});

const UNCONFIRMED = { reason: "unconfirmed" };
const VOLUME = { name: "var", image: IMAGE, protect: true };

/** Puts a copy of the image at its path: the same name, and other data. */
function replaceImage(): void {
  fs.copyFileSync(box.moved(IMAGE), box.path("copy"));
  fs.renameSync(box.path("copy"), box.moved(IMAGE));
}

/** The ways in which a command deletes the image of kc1, each with the site that it needs. */
const DELETIONS: Record<string, [Site, () => Promise<unknown>]> = {
  "destroy with onDelete: delete": [withVar({ onDelete: "delete" }), () => runDestroy(false)],
  "destroy with onDelete: trash": [withVar({ onDelete: "trash" }), () => runDestroy(false)],
  "destroy with onDestroy: erase": [
    { hypervisor: { erase: { spared: [] } } },
    () => runDestroy(false),
  ],
  "destroy --erase": [{}, () => runDestroy()],
  purge: [{ vm: null }, () => runPurge(["kc1.var"], false)],
  "purge --erase": [{ vm: null }, () => runPurge(["kc1"])],
};
for (const [name, [site, run]] of Object.entries(DELETIONS)) {
  guardTest(`${name} keeps an image that is protected or replaced before the answer`, async () => {
    await operator.up(site);
    beforeAnswer(() => mockSite.vms.push({ ...VM, volumes: [VOLUME] }));
    await expect(run()).rejects.toMatchObject(UNCONFIRMED);
    mockSite.vms = [];
    beforeAnswer(replaceImage);
    await expect(run()).rejects.toMatchObject(UNCONFIRMED);
    expectData();
    await run();
    expect(has("microvms/kc1/var.img")).toBe(false);
  });
}

describe("what only the site file protects", () => {
  beforeEach(() => void mockSite.vms.push({ ...VM, volumes: [VOLUME] }));

  guardTest("stays with onDestroy: erase", async () => {
    await operator.up({ hypervisor: { erase: { spared: [] } } });
    await runDestroy();
    expect(printed).toMatch(/To keep:\n +hv1: the data of kc1/);
    expectData();
  });

  guardTest("stays with onDelete: delete, and in a purge", async () => {
    await operator.up(withVar({ onDelete: "delete" }));
    await expect(runDestroy(false)).rejects.toThrow("protects kc1.var (onDelete: delete)");
    stack.state.delete("Volume kc1-var");
    await expect(runPurge(["kc1.var"], false)).rejects.toThrow("protects volume kc1.var");
    expectData();
  });
});

describe("the host refuses what the last look at the state has missed", () => {
  guardTest("purge keeps a volume that was taken back, or written to", async () => {
    await operator.up({ vm: null });
    const old = currentState();
    jest.mocked(readRecordedState).mockResolvedValue(old);
    beforeAnswer(() => operator.up({ vm: STOPPED }));
    await expect(runPurge(["kc1.var"], false)).rejects.toMatchObject(UNCONFIRMED);
    await operator.up({ vm: null });
    for (const name of ["kc1.var", "kc1"]) {
      beforeAnswer(() => fs.appendFileSync(box.moved(IMAGE), "newer"));
      await expect(runPurge([name], name === "kc1")).rejects.toMatchObject(UNCONFIRMED);
    }
    expectData();
  });

  guardTest("purge keeps a VM that an up has found again after a lost state", async () => {
    await operator.up({ vm: STOPPED });
    stack.state.clear();
    jest.mocked(readRecordedState).mockResolvedValue(currentState());
    beforeAnswer(() => operator.up({ vm: STOPPED }));
    await expect(runPurge(["kc1"], false)).rejects.toMatchObject(UNCONFIRMED);
    await operator.expectEmptyPreview({ vm: STOPPED });
  });

  guardTest("an up that leaves the host erases nothing, and names the command for it", async () => {
    await operator.up({ hypervisor: { erase: { spared: [] } } });
    const removals = Object.fromEntries(currentState().resources.map(({ urn }) => [urn, {}]));
    stack.confirmation = { ...NOTHING_CONFIRMED, removals };
    await expect(stack.destroy()).rejects.toThrow(/not listed: .*var.img[^]*microvm destroy$/);
    expectData();
    await runDestroy(false);
    expect(traces()).toEqual([]);
  });

  guardTest("destroy keeps a volume that two ups have made anew", async () => {
    const site = withVar({ onDelete: "delete" });
    await operator.up(site);
    beforeAnswer(async () => {
      await operator.up({ vm: null });
      expect(has("microvms/kc1/var.img")).toBe(false);
      await operator.up(site);
    });
    await expect(runDestroy(false)).rejects.toMatchObject(UNCONFIRMED);
    expect(has("microvms/kc1/var.img")).toBe(true);
  });

  guardTest("destroy keeps a volume with another onDelete, and a new VM", async () => {
    beforeAnswer(() => operator.up(withVar({ onDelete: "delete" })));
    await expect(runDestroy(false)).rejects.toThrow("its onDelete has become delete");
    expectData();
    beforeAnswer(() => operator.up({}));
    await expect(runDestroy(false)).rejects.toThrow("MicroVm kc1 of lab stays");
  });
});

guardTest("destroy does not promise the next up what it has moved to the trash", async () => {
  await operator.up(withVar({ onDelete: "trash" }));
  await runDestroy(false);
  expect(printed).toMatch(/var.img \(moves to the trash\)[^]*except what is in the trash/);
});
