/**
 * A live switch of a guest: the provider logs in to the guest through its hypervisor. It confirms
 * the switch only if the guest proves its key in time.
 */
import type { WireMap } from "../../src/base/wire";
import { configOf, storePath, vm } from "./inputs";
import { ProviderProcess, failure } from "./providerProcess";
import type { Failure } from "./providerProcess";
import { answerWell, keyPair, startScriptedHost } from "./scriptedHost";
import type { Exec, ScriptedHost } from "./scriptedHost";
import { ADDRESS, OLD, SLOT_RELEASED, ScriptedVm, TIMEOUT_SECONDS, expectKept } from "./scriptedVm";
import { guestFacts, vmFacts } from "./vmFacts";

const OLD_SYSTEM = storePath("old-system");
const operator = keyPair();
let scripted: ScriptedVm;
let host: ScriptedHost;
let guest: ScriptedHost;
let provider: ProviderProcess;
let inputs: WireMap;
let outcomes: readonly string[];

beforeAll(async () => {
  provider = await ProviderProcess.start();
});
afterAll(() => provider.stop());
beforeEach(async () => {
  scripted = await ScriptedVm.start(operator.publicKey);
  ({ host, guest, outcomes } = scripted);
  await provider.configure(configOf(host, operator));
  inputs = (await provider.check("MicroVm", vm)).inputs;
  guest.facts = guestFacts({ system: OLD_SYSTEM });
  switching(guest.hostKey);
});
afterEach(() => scripted.stop());

const before = { ...vm, runner: OLD, toplevel: OLD_SYSTEM, status: "ready", ownership: "owned" };
const update = (): Promise<unknown> =>
  provider.update(
    "MicroVm",
    "hv1/kc1",
    before,
    { ...inputs, liveSwitch: true, closureInfo: storePath("info") },
    TIMEOUT_SECONDS,
  );
const activating = (hostKey: string): string[] =>
  vmFacts({ phase: "activating", system: OLD_SYSTEM, hostKey });
/** Sets the key that the guest has from the start of the switch on. */
function switching(hostKey: string): void {
  const running = { runner: storePath("runner"), toplevel: OLD_SYSTEM, system: OLD_SYSTEM };
  scripted.next = [activating(hostKey), vmFacts({ phase: "ready", ...running, hostKey })];
  host.facts = vmFacts({ phase: "ready", ...running, hostKey });
}

/** Handles the guest's operations with `act`. Its probes succeed. */
function onOperation(act: (exec: Exec) => void): void {
  guest.onExec = (exec) => (exec.operation === undefined ? answerWell(guest)(exec) : act(exec));
}

/** Nothing restarts, and the host has what runs installed again. */
function expectUntouched(failed: Failure): void {
  expect(outcomes).toEqual(["reverted"]);
  expect(failed.message).toContain("kc1: the live switch was not started");
  expect(failed.message).toContain("To restart kc1 instead, change the text of its `restart`");
  expectKept(failed, { status: "ready", toplevel: OLD_SYSTEM });
}

describe("a live switch", () => {
  test("logs in to the guest for the switch and its confirmation, not to the host", async () => {
    await update();
    expect(outcomes).toEqual(["confirmed"]);
    expect(guest.counts).toMatchObject({ connections: 2, authentications: 2, probes: 2 });
    expect(guest.operations).toHaveLength(2);
    expect(host.counts.connections).toBe(1);
  });

  test("re-attaches to the same operation after a lost connection", async () => {
    onOperation((exec) => {
      if (guest.operations.length === 1) exec.drop();
      else answerWell(guest)(exec);
    });
    await update();
    expect(outcomes).toEqual(["confirmed"]);
    const [first, again, confirm] = guest.operations;
    expect(guest.operations).toHaveLength(3);
    expect(again).toBe(first);
    expect(confirm).not.toBe(first);
    expect(guest.counts).toMatchObject({ connections: 3, authentications: 3 });
    expect(host.counts.connections).toBe(1);
  });

  test("continues after the guest was unreachable for some seconds", async () => {
    const connections = guest.counts.connections;
    onOperation((exec) => {
      if (guest.operations.length > 1) {
        answerWell(guest)(exec);
        return;
      }
      host.tunnels.delete(ADDRESS);
      setTimeout(() => host.tunnels.set(ADDRESS, guest.port), 9_000);
      exec.drop();
    });
    await update();
    expect(outcomes).toEqual(["confirmed"]);
    expect(new Set(guest.operations).size).toBe(2);
    expect(guest.counts.connections - connections).toBe(3);
  });

  test("is sent again if it had to wait in the guest", async () => {
    scripted.next.unshift(activating(guest.hostKey), host.facts);
    onOperation((exec) => {
      if (guest.operations.length > 1) answerWell(guest)(exec);
      else exec.answer([`${exec.nonce} fail late\tit had to wait\tRun up again.`], 1);
    });
    await update();
    // Until it is sent again, a crash starts the previous runner.
    expect(outcomes).toEqual(["reverted", "confirmed"]);
    expect(new Set(guest.operations).size).toBe(3);
  });

  test.each<[string, (nonce: string) => string[]]>([
    ["done without a nonce", () => ["done"]],
    ["another run's nonce", () => [`${"0".repeat(24)} done`]],
    ["the nonce within a line", (nonce) => [`x ${nonce} done`, ` ${nonce} done`]],
    ["words after done", (nonce) => [`${nonce} done done`]],
  ])("is not confirmed if the guest prints %s", async (_, lines) => {
    onOperation((exec) => exec.answer([...guest.facts, ...lines(exec.nonce)], 0));
    const failed = await failure(update());
    expect(outcomes).toEqual(["failed", ...SLOT_RELEASED]);
    expect(failed.message).toContain("without a result");
    expectKept(failed, { toplevel: OLD_SYSTEM });
  });

  test.each<[string, (exec: Exec) => void, RegExp]>([
    ["floods", flood, /more than 4 MiB/],
    [
      "never answers",
      () => undefined,
      /kc1 \(198\.18\.0\.21\) runs, but its SSH server did not answer in \d+ s: /,
    ],
    [
      "drops each link",
      (exec) => exec.drop(),
      /kc1 \(198\.18\.0\.21\) runs, but its SSH server did not answer in \d+ s: .*was lost/,
    ],
  ])("fails and does not touch the guest if it %s", async (_, act, words) => {
    guest.onExec = act;
    const failed = await failure(update());
    expectUntouched(failed);
    expect(failed.message).toMatch(words);
  });

  test("is rolled back by a restart if an earlier run may have begun it", async () => {
    host.facts = activating(guest.hostKey);
    guest.onExec = (exec) => exec.drop();
    const failed = await failure(update());
    expect(outcomes).toEqual(["failed", ...SLOT_RELEASED]);
    expect(failed.message).toContain("was rolled back to");
  });

  test("sends nothing to a guest with another key", async () => {
    scripted.next[0] = activating(keyPair().publicKey);
    const failed = await failure(update());
    expect(failed.message).toMatch(
      /kc1 \(198\.18\.0\.21:22\): the host showed the key SHA256:\S+, but its hypervisor hv1 pins /,
    );
    expect(failed.message).toContain("Look for another machine that uses this address.");
    expect(guest.counts).toMatchObject({ authentications: 0, sessions: 0 });
    expect(guest.offered).toEqual([]);
    expectUntouched(failed);
  });

  test("connects to nothing if the hypervisor has no key to pin", async () => {
    scripted.next[0] = activating(guest.hostKey).filter((line) => !line.startsWith("hostkey"));
    const failed = await failure(update());
    expect(failed.message).toMatch(
      /kc1 \(198\.18\.0\.21\): its hypervisor hv1 has no SSH host key/,
    );
    expect(failed.message).toContain("restart microvm@kc1 on hv1");
    expectUntouched(failed);
    expect(guest.counts.authentications).toBe(0);
  });

  test("says what to check if the guest refuses the operator's key", async () => {
    const strict = await startScriptedHost(keyPair().publicKey);
    host.tunnels.set(ADDRESS, strict.port);
    switching(strict.hostKey);
    const failed = await failure(update());
    await strict.stop();
    expect(failed.message).toContain(
      "kc1 (198.18.0.21:22): the host refused every key for user root",
    );
    expect(failed.message).toContain("npx pulumi-microvm --stack=test authorize-keys");
    expectUntouched(failed);
  });

  test("is refused by a machine with another machine id than the probed one", async () => {
    guest.facts = guestFacts({ machineId: "a".repeat(32), system: OLD_SYSTEM });
    const sent: (string | undefined)[] = [];
    onOperation((exec) => {
      sent.push(/^machine_id=(\w+)$/m.exec(exec.stdin)?.[1]);
      exec.answer([`${exec.nonce} fail wrong-machine\tthe machine-id is other\tReinstalled?`], 1);
    });
    const failed = await failure(update());
    expect(new Set(sent)).toEqual(new Set(["a".repeat(32)]));
    expect(failed.message).toContain("kc1: the machine-id is other");
    expect(failed.message).toContain("The guest was restarted or replaced during the switch");
  });

  test("opens a new connection if the guest has a new key", async () => {
    await update();
    const anew = await startScriptedHost(operator.publicKey);
    anew.facts = guestFacts({ system: OLD_SYSTEM });
    host.tunnels.set(ADDRESS, anew.port);
    const before = guest.operations.length;
    switching(anew.hostKey);
    await update();
    await anew.stop();
    expect(outcomes).toEqual(["confirmed", "confirmed"]);
    expect(guest.operations).toHaveLength(before);
    expect(anew.operations).toHaveLength(2);
    expect(host.counts.connections).toBe(1);
  });
});

function flood({ channel }: Exec): void {
  const chunk = Buffer.alloc(64 * 1024, "switching\n");
  const more = (): void => {
    while (channel.writable) {
      if (channel.write(chunk)) continue;
      channel.once("drain", more);
      return;
    }
  };
  more();
}
