/** A guest that nobody could look at in time is not rolled back for that. */
import { ProviderError } from "../../../../../src/base/errors";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { awaitGuestSsh } from "../../../../../src/clients/host/guest";
import type { Context } from "../../../../../src/provider/lifecycle/resource";
import { settleVmStart } from "../../../../../src/provider/resources/vm/start";
import type { State } from "../../../../../src/provider/resources/vm/state";
import { urn } from "../../../../grpc/providerProcess";
import { vmFacts } from "../../../../grpc/vmFacts";
import { runningVm, siteVm } from "./changedVm";
import { contextOf } from "../../context";

jest.mock("../../../../../src/clients/host/guest");

const HOUR_MS = 3_600_000;
const hostKey = "ssh-ed25519 AAAA";
const FACTS = parseHostFacts("h", vmFacts({ name: "kw1", phase: "ready", hostKey }), 1);
const SILENCE = new ProviderError("guest", "kw1 runs, but its SSH server did not answer");
/** The VM has just restarted on another runner. */
const switching = runningVm({ status: "switching" });

let context: Context;
/** How each start was ended on the host. */
let outcomes: (string | undefined)[];

beforeEach(() => {
  jest.useFakeTimers();
  context = contextOf(urn("MicroVm"));
  outcomes = [];
  jest.spyOn(context.pool.get("h"), "operate").mockImplementation((_, { parameters }) => {
    outcomes.push(parameters["outcome"]);
    return Promise.resolve(FACTS);
  });
});
afterEach(() => jest.useRealTimers());

const settled = (): Promise<State> =>
  settleVmStart(context, siteVm({ host: "h" }), switching, Date.now() + 30_000);

test("after this machine has slept, the guest gets more time", async () => {
  jest.spyOn(context.pool.get("h"), "readAgain").mockResolvedValue(FACTS);
  const sleep = (): Promise<void> => {
    jest.setSystemTime(Date.now() + HOUR_MS);
    return Promise.reject(SILENCE);
  };
  jest.mocked(awaitGuestSsh).mockReset().mockImplementationOnce(sleep).mockResolvedValue(undefined);
  await settled();
  expect(outcomes).toEqual(["confirmed"]);
});

test("while the hypervisor is unreachable, nothing is rolled back", async () => {
  const lost = new ProviderError("unreachable", "h: cannot be reached");
  jest.spyOn(context.pool.get("h"), "readAgain").mockRejectedValue(lost);
  jest.mocked(awaitGuestSsh).mockReset().mockRejectedValue(SILENCE);
  await expect(settled()).rejects.toMatchObject({ live: switching, failure: lost });
  expect(outcomes).toEqual([]);
});

test("each further look counts from the start of the unit", async () => {
  jest.spyOn(context.pool.get("h"), "readAgain").mockResolvedValue(FACTS);
  const since = Date.now() + 30_000 - context.workSeconds * 1000;
  const late = (): Promise<void> => {
    jest.setSystemTime(Date.now() + HOUR_MS);
    return Promise.reject(SILENCE);
  };
  jest.mocked(awaitGuestSsh).mockReset().mockImplementationOnce(late).mockResolvedValue(undefined);
  await settled();
  expect(jest.mocked(awaitGuestSsh).mock.calls.map((call) => call[3]?.since)).toEqual([
    since,
    since,
  ]);
});
