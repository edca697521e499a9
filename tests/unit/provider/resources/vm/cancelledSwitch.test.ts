/** The run is cancelled while a guest switches to a new system. */
import { ProviderError } from "../../../../../src/base/errors";
import { parseGuestFacts } from "../../../../../src/clients/host/facts/guestFacts";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import type { ScriptStage } from "../../../../../src/clients/ssh/exec";
import { switchGuestLive } from "../../../../../src/provider/resources/vm/liveSwitch";
import type { State } from "../../../../../src/provider/resources/vm/state";
import { urn } from "../../../../grpc/providerProcess";
import { guestFacts, vmFacts } from "../../../../grpc/vmFacts";
import { runningVm, siteVm } from "./changedVm";
import { contextOf } from "../../context";

const READY = parseHostFacts(
  "h",
  vmFacts({ name: "kw1", phase: "ready", hostKey: "ssh-ed25519 AAAA" }),
  1,
);
const GUEST = parseGuestFacts("kw1", guestFacts({ name: "kw1" }), 1);

/**
 * Each operation of the guest reports one of the stages. The last one cancels the run. `done`: the
 * operations of the guest.
 */
function cancelledAt(...stages: ScriptStage[]): { done: string[]; result: Promise<State> } {
  const run = new AbortController();
  const context = { ...contextOf(urn("MicroVm")), signal: run.signal };
  const wanted = siteVm({ host: "h" });
  const host = context.pool.get("h");
  jest.spyOn(host, "operate").mockImplementation(({ signal }) => answer(signal, READY));
  const guest = context.pool.guest("h", wanted);
  jest.spyOn(guest, "read").mockResolvedValue(GUEST);
  const done: string[] = [];
  jest.spyOn(guest, "operate").mockImplementation(({ signal }, { script, onStage }) => {
    const stage = stages[done.length];
    done.push(script);
    if (stage !== undefined) onStage?.(stage);
    if (done.length === stages.length) run.abort();
    return answer(signal, GUEST);
  });
  return {
    done,
    result: switchGuestLive(context, wanted, runningVm({ status: "activating" }), false),
  };
}

function answer<T>(signal: AbortSignal, facts: T): Promise<T> {
  const cancelled = new ProviderError("cancelled", "kw1: cancelled");
  return signal.aborted ? Promise.reject(cancelled) : Promise.resolve(facts);
}

test("a switch that has begun is finished and confirmed", async () => {
  const { done, result } = cancelledAt("working");
  await expect(result).resolves.toMatchObject({ status: "ready" });
  expect(done).toEqual(["guest-switch", "guest-confirm"]);
});

test("a switch is also confirmed if the confirmation waits in the guest", async () => {
  const { done, result } = cancelledAt("working", "waiting");
  await expect(result).resolves.toMatchObject({ status: "ready" });
  expect(done).toEqual(["guest-switch", "guest-confirm"]);
});

test("a switch that waits in the guest is left at once", async () => {
  const { done, result } = cancelledAt("waiting");
  await expect(result).rejects.toThrow("kw1: cancelled");
  expect(done).toEqual(["guest-switch"]);
});
