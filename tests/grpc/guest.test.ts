/**
 * The provider does not trust a guest. It reaches the guest through its hypervisor. It confirms a
 * start only if the guest proves its key in time.
 */
import { createServer } from "node:net";
import type { Server } from "node:net";
import type { WireMap } from "../../src/base/wire";
import { configOf, storePath, vm } from "./inputs";
import { ProviderProcess, failure } from "./providerProcess";
import { keyPair } from "./scriptedHost";
import type { ScriptedHost } from "./scriptedHost";
import { ADDRESS, OLD, SLOT_RELEASED, ScriptedVm, TIMEOUT_SECONDS, expectKept } from "./scriptedVm";
import { vmFacts } from "./vmFacts";

const operator = keyPair();
let scripted: ScriptedVm;
let host: ScriptedHost;
let guest: ScriptedHost;
/** One provider serves all tests, except those that cancel it or measure its memory. */
let shared: ProviderProcess;
let provider: ProviderProcess;
let inputs: WireMap;
let outcomes: readonly string[];

beforeAll(async () => {
  shared = await ProviderProcess.start();
});
afterAll(() => shared.stop());
beforeEach(async () => {
  scripted = await ScriptedVm.start(operator.publicKey);
  ({ host, guest, outcomes } = scripted);
  provider = shared;
  await provider.configure(configOf(host, operator));
  inputs = (await provider.check("MicroVm", vm)).inputs;
});
afterEach(() => scripted.stop());

const started = (): string[] => vmFacts({ phase: "starting", hostKey: guest.hostKey });
const ready = (): string[] => vmFacts({ phase: "ready", hostKey: guest.hostKey });

const create = (seconds = TIMEOUT_SECONDS): Promise<unknown> =>
  provider.create("MicroVm", inputs, false, seconds);

/** Longer than the time limit of a test. A call that waited for it would fail the test. */
const AN_HOUR = 3600;

describe("a start", () => {
  beforeEach(() => (scripted.next = [started()]));

  test("is confirmed when the guest proves its key, without a login to the guest", async () => {
    scripted.next.push(ready());
    await create();
    expect(outcomes).toEqual(["confirmed"]);
    expect(guest.counts).toMatchObject({ connections: 1, authentications: 0 });
    expect(guest.offered).toEqual([]);
  });

  test("tells the host the bridge of the tap, also for a rollback", async () => {
    const bridges: (string | undefined)[] = [];
    host.onExec = (exec) => {
      if (exec.operation !== undefined) bridges.push(/^bridge=(.*)$/m.exec(exec.stdin)?.[1]);
      scripted.serve(exec);
    };
    scripted.next.push(ready());
    ({ inputs } = await provider.check("MicroVm", { ...vm, bridge: "br0" }));
    await create();
    expect(bridges).toEqual(["br0", "br0"]);
  });

  test("ends at the time limit if the guest accepts connections but sends nothing", async () => {
    guest.onConnect = () => "hold";
    const failed = await failure(create());
    expect(failed.message).toMatch(
      /^kc1 \(198\.18\.0\.21\) runs, but its SSH server did not answer/,
    );
    expectKept(failed, { running: true, status: "starting", ownership: "owned" });
    expect(outcomes).toEqual(SLOT_RELEASED);
  });

  test("fails at once and frees its slot if the VM stops by itself", async () => {
    scripted.next = [vmFacts({ phase: "starting", active: "inactive", hostKey: guest.hostKey })];
    const failed = await failure(create(AN_HOUR));
    expect(failed.message).toMatch(/^kc1 stopped by itself\n {2}\| Kernel panic\n.* logs kc1$/);
    expectKept(failed, { running: false, status: "starting" });
    expect(outcomes).toEqual(SLOT_RELEASED);
  });

  test.each<[string, () => void, RegExp]>([
    ["drops connections", () => (guest.onConnect = () => "drop"), /did not answer.*: \w/],
    ["has no SSH server", () => host.tunnels.clear(), /did not answer.*198\.18\.0\.21:22/],
  ])("reports the last journal lines if the guest %s", async (_, set, words) => {
    set();
    scripted.journal = ["\u001b]0;owned\u0007Kernel \u001b[2Jpanic\u202e", "not syncing"];
    const failed = await failure(create());
    expect(failed.message).toMatch(words);
    expect(failed.message).toContain("\n  |  ]0;owned Kernel  [2Jpanic \n  | not syncing");
    // eslint-disable-next-line no-control-regex
    expect(failed.message).not.toMatch(/[\u0000-\u0009\u000b-\u001f\u202e]/);
    expectKept(failed, { status: "starting" });
  });

  test("is refused if the hypervisor forbids tunnels to guests", async () => {
    host.forbidsTunnels = true;
    const failed = await failure(create(AN_HOUR));
    expect(failed.message).toContain("hv1: its SSH server forbids TCP forwarding");
    expect(failed.message).toContain("Set AllowTcpForwarding yes");
    expect(failed.initFailed).toBeUndefined();
    expect(host.operations).toEqual([]);
  });

  test("is refused at once if the guest has another key; the error has both keys", async () => {
    scripted.next = [vmFacts({ phase: "starting", hostKey: keyPair().publicKey })];
    const failed = await failure(create(AN_HOUR));
    expect(failed.message.match(/SHA256:[A-Za-z0-9+/]{43}/g)).toHaveLength(2);
    expect(guest.counts.authentications).toBe(0);
    expect(outcomes).toEqual(SLOT_RELEASED);
  });

  test("that fails on the host keeps the live state", async () => {
    scripted.next = ["microvm@kc1.service did not start: no tap"];
    host.onExec = (exec) => {
      scripted.serve(exec);
      if (exec.operation !== undefined) host.facts = started();
    };
    const failed = await failure(create());
    expect(failed.message).toContain("microvm@kc1.service did not start: no tap");
    expectKept(failed, { status: "starting" });
    expect(outcomes).toEqual([]);
  });

  describe("with a provider process of its own", () => {
    beforeEach(async () => {
      provider = await ProviderProcess.start();
      await provider.configure(configOf(host, operator));
    });
    afterEach(() => provider.stop());

    test("ends at once when it is cancelled while the guest sends nothing", async () => {
      guest.onConnect = () => "hold";
      const failing = failure(create(AN_HOUR));
      while (guest.counts.connections === 0) await new Promise((resolve) => setTimeout(resolve, 5));
      await provider.cancel();
      const failed = await failing;
      expect(failed.message).toContain("cancelled");
      expectKept(failed, { status: "starting" });
    });

    test("needs little memory if the guest sends data without end", async () => {
      const before = provider.peakMemoryMiB();
      const { server, port } = await startFlood();
      host.tunnels.set(ADDRESS, port);
      const failed = await failure(create());
      server.close();
      expect(failed.message).toContain("did not answer");
      expect(provider.peakMemoryMiB() - before).toBeLessThan(96);
    });
  });
});

/** Sends much data, but never the greeting of an SSH server. */
async function startFlood(): Promise<{ server: Server; port: number }> {
  const server = createServer((socket) => {
    const chunk = Buffer.alloc(64 * 1024, "no greeting\r\n");
    const more = (): void => {
      while (socket.writable && socket.write(chunk));
    };
    socket.on("error", () => undefined);
    socket.on("drain", more);
    more();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  return { server, port: typeof address === "object" && address !== null ? address.port : 0 };
}

describe("a restart on another runner", () => {
  const before = { ...vm, runner: OLD, status: "ready", ownership: "owned" };
  const update = (): Promise<unknown> =>
    provider.update("MicroVm", "hv1/kc1", before, inputs, TIMEOUT_SECONDS);
  beforeEach(() => {
    const { hostKey } = guest;
    host.facts = vmFacts({ phase: "ready", runner: OLD, hostKey });
    scripted.next = [
      vmFacts({ phase: "switching", hostKey }),
      vmFacts({ phase: "ready", runner: OLD, hostKey }),
    ];
    guest.onConnect = () => "hold";
  });

  test("is rolled back if the guest does not come up, and reports the rollback", async () => {
    host.onExec = (exec) => {
      scripted.serve(exec);
      if (outcomes.length > 0) guest.onConnect = () => "go";
    };
    const failed = await failure(update());
    expect(outcomes).toEqual(["failed", ...SLOT_RELEASED]);
    expect(failed.message).toMatch(
      /^kc1 did not come up .*-runner\b.*rolled back to \S+-old by a restart.*answers/,
    );
    expect(failed.message).toMatch(/did not answer in[^]*\n {2}\| Kernel panic\n.* logs kc1$/);
    expect(failed.message).toMatch(/raise vms\.kc1\.startTimeout, which is \d+ s\./);
    expectKept(failed, { runner: OLD, status: "ready" });
  });

  test("reports both failures and the journal if the rollback fails too", async () => {
    const words = `microvm@kc1.service did not start with ${OLD} either`;
    scripted.next[1] = words;
    const failed = await failure(update());
    expect(outcomes).toEqual(["failed"]);
    expect(failed.message).toContain(`The rollback failed: hv1: ${words}`);
    expect(failed.message).toContain("did not come up with");
    expect(failed.message).toMatch(
      /SSH server did not answer in[^]*\n {2}\| Kernel panic\n.* logs kc1$/,
    );
    expectKept(failed, { runner: storePath("runner"), status: "switching" });
  });

  test("that does not start is rolled back by the host itself", async () => {
    scripted.next = [`microvm@kc1.service did not restart: no tap; it was rolled back to ${OLD}`];
    const failed = await failure(update());
    expect(failed.message).toContain(`no tap; it was rolled back to ${OLD}`);
    expectKept(failed, { runner: OLD, status: "ready" });
    expect(outcomes).toEqual([]);
  });

  test("does not begin if the host lacks the runner, as with --target", async () => {
    host.facts = [`closure\tkc1/runner\t${OLD}`, ...host.facts];
    const failed = await failure(update());
    expect(failed.message).toContain(`hv1: VM kc1 needs ${storePath("runner")}, which was not`);
    expect(failed.message).toContain("Run up for the whole stack");
    expect(host.operations).toEqual([]);
  });
});
