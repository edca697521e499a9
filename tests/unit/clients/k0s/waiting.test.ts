/** Waits for a state of the cluster, on a machine that sleeps in the meantime. */
import type { K0sState } from "../../../../src/clients/k0s/observed";
import { awaitClusterState } from "../../../../src/clients/k0s/waiting";
import { contextOf } from "../../provider/context";
import { node, observedOf } from "../../provider/clusterStandIns";

const HOUR_MS = 3_600_000;

let now: number;
beforeEach(() => {
  now = Date.now();
  jest.spyOn(Date, "now").mockImplementation(() => now);
});
afterEach(() => jest.restoreAllMocks());

/** The machine sleeps for an hour during the first look. Each later look takes 20 s. */
function awaitReady(isReadyAfterwards: boolean): Promise<K0sState> {
  let looks = 0;
  const cluster = {
    imagePulls: () => Promise.resolve([]),
    observeAgain: (): Promise<K0sState> => {
      looks += 1;
      now += looks === 1 ? HOUR_MS : 20_000;
      const isReady = looks > 1 && isReadyAfterwards;
      return Promise.resolve(observedOf([node("kw1", { isReady })], [], []));
    },
  };
  const call = { ...contextOf("urn"), deadline: now + 24 * HOUR_MS };
  return awaitClusterState(call, cluster, {
    name: "kw1",
    what: "its node is Ready again",
    seconds: 600,
    until: ({ nodes }) => nodes.get("kw1")?.isReady === true,
    pollMs: 1,
  });
}

test("a state that the cluster reached during the sleep is seen", async () => {
  expect((await awaitReady(true)).nodes.get("kw1")?.isReady).toBe(true);
});

test("without that state, the wait ends soon after the sleep", async () => {
  await expect(awaitReady(false)).rejects.toThrow(
    "kw1: timed out after 3660 s waiting until its node is Ready again",
  );
});
