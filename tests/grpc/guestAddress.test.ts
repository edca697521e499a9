/** The host knows where a guest is: logins before a change of its address go to the old one. */
import type { WireMap } from "../../src/base/wire";
import { ownershipRecordPrefix } from "../../src/base/ownership";
import { configOf, storePath, vm, volume } from "./inputs";
import { ProviderProcess, failure, urn } from "./providerProcess";
import { answerWell, keyPair, startScriptedHost } from "./scriptedHost";
import type { ScriptedHost } from "./scriptedHost";
import { guestFacts, vmFacts } from "./vmFacts";

const operator = keyPair();
const NEW = "198.18.0.99";
const SYSTEM = storePath("system");
const MIB = 1024 * 1024;
let host: ScriptedHost;
let guest: ScriptedHost;
let provider: ProviderProcess;
/** The facts of the host after each of the next operations. */
let next: string[][];

beforeAll(async () => {
  provider = await ProviderProcess.start();
});
afterAll(() => provider.stop());
beforeEach(async () => {
  host = await startScriptedHost(operator.publicKey);
  guest = await startScriptedHost(operator.publicKey);
  host.tunnels.set(`${vm.address}:22`, guest.port);
  next = [];
  host.onExec = (exec) => {
    if (exec.operation !== undefined) host.facts = next.shift() ?? host.facts;
    answerWell(host)(exec);
  };
  await provider.configure(configOf(host, operator));
});
afterEach(async () => {
  await guest.stop();
  await host.stop();
});

/** A VM that runs, with more lines. The host has recorded where its guest is. */
function facts(...more: string[]): string[] {
  const lines = vmFacts({ phase: "ready", system: SYSTEM, hostKey: guest.hostKey });
  return [`guest\tkc1\t${SYSTEM}\t${vm.address}\tkc1`, ...more, ...lines];
}

describe("a volume in use", () => {
  const growing = (sizeMiB: number, phase: string, ...more: string[]): string[] => {
    const { image, fsType, label, onDelete } = volume;
    const record = ownershipRecordPrefix(urn("Volume"), { image, fsType, label, onDelete });
    return facts(
      `image\t${image}\t${sizeMiB * MIB}\t2048`,
      `record\tvolumes\tkc1.var\t${record}${phase}"}`,
      ...more,
    );
  };
  const before = { ...volume, status: "ready", ownership: "owned", content: "as stated" };
  const grown = async (preview = false): Promise<WireMap> => {
    const wanted = { ...volume, sizeMiB: 96, address: NEW };
    const { inputs } = await provider.check("Volume", wanted);
    return provider.update("Volume", "hv1/kc1.var", before, inputs, 30, { preview });
  };

  test("grows at the address that the guest has, not at the one that it will get", async () => {
    host.facts = growing(64, "ready", "vmm\tkc1\tqemu");
    next = [growing(96, "growing"), growing(96, "ready")];
    guest.facts = guestFacts();
    await grown();
    expect(guest.operations).toHaveLength(1);
  });

  test("stays `growing` if its guest refuses the login, and the next up tries again", async () => {
    host.facts = growing(64, "ready", "vmm\tkc1\tqemu");
    next = [growing(96, "growing"), growing(96, "growing"), growing(96, "ready")];
    guest.facts = guestFacts();
    guest.accepted = keyPair().publicKey;
    const state = await grown();
    expect(state).toMatchObject({ sizeMiB: 96, status: "growing" });
    await provider.logged("guest kc1 could not grow the file system in it");
    const { inputs } = await provider.check("Volume", { ...volume, sizeMiB: 96, address: NEW });
    expect((await provider.diff("Volume", state, inputs, inputs)).changes).toHaveProperty("status");
    guest.accepted = operator.publicKey;
    const after = await provider.update("Volume", "hv1/kc1.var", state, inputs, 30);
    expect(after).toMatchObject({ status: "ready" });
    expect(guest.operations).toHaveLength(1);
  });

  test.each([true, false])("is refused if its VMM cannot do it; preview: %s", async (preview) => {
    host.facts = growing(64, "ready");
    const { message } = await failure(grown(preview));
    expect(message).toContain("cannot grow while its VM runs: this takes QEMU");
    expect(message).toContain("set running: false");
    expect(host.operations).toEqual([]);
  });
});

describe("a VM", () => {
  const before: WireMap = { ...vm, status: "ready", ownership: "owned" };

  test("that gets another address restarts, and is not logged in to", async () => {
    host.facts = facts();
    const other = storePath("other");
    host.tunnels.set(`${NEW}:22`, guest.port);
    const sent: (string | undefined)[] = [];
    const serve = host.onExec;
    host.onExec = (exec) => {
      if (exec.stdin.includes("\nrunner=")) sent.push(/^update=(\w+)$/m.exec(exec.stdin)?.[1]);
      serve(exec);
    };
    const started = { runner: storePath("next"), toplevel: other, hostKey: guest.hostKey };
    next = [vmFacts({ ...started, phase: "switching" }), vmFacts({ ...started, phase: "ready" })];
    const wanted = { ...vm, runner: storePath("next"), toplevel: other, address: NEW };
    const live = { ...wanted, liveSwitch: true, closureInfo: storePath("info") };
    const { inputs } = await provider.check("MicroVm", live);
    await provider.update("MicroVm", "hv1/kc1", before, inputs, 30);
    expect(sent[0]).toBe("restart");
    expect(guest.counts.authentications).toBe(0);
  });

  test.each([true, false])("without a balloon takes no target; preview: %s", async (preview) => {
    host.facts = facts();
    const { inputs } = await provider.check("MicroVm", { ...vm, memoryTargetMiB: 64 });
    const { message } = await failure(
      provider.update("MicroVm", "hv1/kc1", before, inputs, 30, { preview }),
    );
    expect(message).toContain("the memory target of kc1 cannot be applied");
    expect(message).toContain("or remove memoryTarget");
    expect(host.operations).toEqual([]);
  });

  test.each([
    ["its next start", "onNextBoot", ""],
    ["the restart by its K0sNode", "live", "production"],
  ])("without a balloon gets its target with %s", async (_, updatePolicy, member) => {
    const running = { phase: "ready", system: SYSTEM, hostKey: guest.hostKey, member } as const;
    host.facts = ["memory-target\tkc1\t64", ...vmFacts(running)];
    const next = { runner: storePath("next"), toplevel: storePath("other"), updatePolicy, member };
    const { inputs } = await provider.check("MicroVm", { ...vm, ...next, memoryTargetMiB: 64 });
    const state = await provider.update("MicroVm", "hv1/kc1", before, inputs, 30);
    expect(host.operations).toHaveLength(1);
    expect(state).toMatchObject({ memoryTargetMiB: 64, memoryPending: false });
  });

  test("whose wanted runner has no balloon: the target is drift, and is refused", async () => {
    host.facts = ["memory-target\tkc1\t64", ...facts()];
    const { inputs } = await provider.check("MicroVm", { ...vm, memoryTargetMiB: 64 });
    const found = await provider.read("MicroVm", "hv1/kc1", inputs, before);
    expect(found.properties).toMatchObject({ memoryTargetMiB: 64, memoryPending: true });
    const { changes } = await provider.diff("MicroVm", found.properties, inputs, inputs);
    expect(changes).toHaveProperty("memoryPending");
    const { message } = await failure(
      provider.update("MicroVm", "hv1/kc1", found.properties, inputs, 30, { preview: true }),
    );
    expect(message).toContain("the memory target of kc1 cannot be applied");
  });
});
