/** Hosts switch their systems one at a time, and no further host after a failure. */
import { RolloutQueue } from "../../../../src/provider/rollout/rollout";
import { ProviderError } from "../../../../src/base/errors";
import { TaskLimiter } from "../../../../src/base/limit";
import { Wait } from "../../../../src/base/wait";

const wait = (): Wait =>
  new Wait("hv", { deadline: Date.now() + 5_000, signal: new AbortController().signal });
const newQueue = (): RolloutQueue =>
  new RolloutQueue(new TaskLimiter(1), {
    what: "the switch",
    remedy: (failed) => `Fix ${failed} first.`,
  });
const tick = (): Promise<void> => new Promise((done) => setTimeout(done, 5));

test("one host at a time", async () => {
  const queue = newQueue();
  let running = 0;
  let most = 0;
  const work = async (): Promise<void> => {
    most = Math.max(most, ++running);
    await tick();
    running -= 1;
  };
  await Promise.all(["hv1", "hv2", "hv3"].map((host) => queue.run(wait(), work, { name: host })));
  expect(most).toBe(1);
});

test("no host after a failure, and the error names the failed host", async () => {
  const queue = newQueue();
  let began = 0;
  const failing = async (): Promise<void> => {
    await tick();
    throw new Error("it went back");
  };
  const first = queue.run(wait(), failing, { name: "hv1" });
  const second = queue.run(wait(), () => Promise.resolve((began += 1)), { name: "hv2" });
  await expect(first).rejects.toThrow("it went back");
  await expect(second).rejects.toThrow(/hv2: skipped: the switch of hv1 failed/);
  expect(began).toBe(0);
});

test("a change that waits within its turn does not begin after a failure", async () => {
  const queue = new RolloutQueue(new TaskLimiter(2), { what: "the change", remedy: () => "" });
  const first = queue.run(wait(), () => Promise.reject(new Error("it went back")), { name: "w1" });
  const waiting = async (): Promise<void> => {
    await tick();
    queue.refuseAfterFailure("w2");
  };
  const second = queue.run(wait(), waiting, { name: "w2" });
  await expect(first).rejects.toThrow("it went back");
  await expect(second).rejects.toThrow(/w2: skipped: the change of w1 failed/);
});

test("a failure that has changed nothing does not stop the others", async () => {
  const queue = newQueue();
  const refusal = new ProviderError("checks", "refused");
  const first = queue.run(wait(), () => Promise.reject(refusal), { name: "c1" });
  const second = queue.run(wait(), () => Promise.resolve("changed"), { name: "c2" });
  await expect(first).rejects.toThrow("refused");
  await expect(second).resolves.toBe("changed");
});

test("the lowest rank starts first, then names", async () => {
  const queue = new RolloutQueue(new TaskLimiter(1, "its turn", 10), {
    what: "",
    remedy: () => "",
  });
  const order: string[] = [];
  const run = (name: string, rank: number): Promise<number> =>
    queue.run(wait(), () => Promise.resolve(order.push(name)), { name, rank });
  await Promise.all([run("c2", 1), run("c1", 1), run("c3", 0)]);
  expect(order).toEqual(["c3", "c1", "c2"]);
});
