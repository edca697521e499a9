/** If probes overlap, the cache keeps the facts that were read last. */
import { ProviderError } from "../../../../src/base/errors";
import { FactsCache } from "../../../../src/clients/host/facts/cache";
import type { ProbeTimestamp } from "../../../../src/clients/host/facts/cache";
import { SshTransport } from "../../../../src/clients/ssh/transport";
import { Wait } from "../../../../src/base/wait";

interface Facts extends ProbeTimestamp {
  name: string;
}

const parse = (_: string, [line = ""]: string[]): Facts => {
  const [bootId = "", takenAt = "", name = ""] = line.split(" ");
  return { bootId, takenAt: Number(takenAt), name };
};

/** `answer`: what a read finds on the host. */
function cache(answer?: string): {
  keep(line: string): Facts;
  read(): Promise<string>;
  forget(): void;
} {
  const transport = new SshTransport("hv1", () => Promise.reject(new Error("no host here")));
  if (answer !== undefined) jest.spyOn(transport, "run").mockResolvedValue([answer]);
  const facts = new FactsCache<Facts>(transport, { script: "probe", parse });
  const limits = { deadline: Date.now() + 5_000, signal: new AbortController().signal };
  return {
    keep: (line) => facts.keep([line]),
    read: async () => (await facts.read(new Wait("hv1", limits))).name,
    forget: () => facts.forget(),
  };
}

test("an older probe that ends later replaces nothing", async () => {
  const facts = cache();
  facts.keep("boot1 200 newer");
  // Its own caller still gets its result.
  expect(facts.keep("boot1 100 older").name).toBe("older");
  expect(await facts.read()).toBe("newer");
  facts.keep("boot1 300 newest");
  expect(await facts.read()).toBe("newest");
});

test("an operation whose probe is older than a read does not replace the read", async () => {
  const facts = cache("boot1 200 read");
  expect(await facts.read()).toBe("read");
  facts.keep("boot1 100 older");
  expect(await facts.read()).toBe("read");
});

test("a probe after a reboot is newer, although its uptime is shorter", async () => {
  const facts = cache();
  facts.keep("boot1 900 before");
  facts.keep("boot2 10 after");
  expect(await facts.read()).toBe("after");
});

test("removed facts are read again", async () => {
  const facts = cache();
  facts.keep("boot1 1 x");
  facts.forget();
  await expect(facts.read()).rejects.toThrow("no host here");
});

test("reads share the error of an unreachable host for a while", async () => {
  jest.useFakeTimers();
  const transport = new SshTransport("hv1", () => Promise.reject(new Error("not used")));
  const lost = new ProviderError("unreachable", "hv1: cannot be reached");
  const run = jest.spyOn(transport, "run").mockRejectedValue(lost);
  const facts = new FactsCache<Facts>(transport, { script: "probe", parse }, undefined, 60);
  const { signal } = new AbortController();
  const read = (): Promise<Facts> =>
    facts.read(new Wait("hv1", { deadline: Date.now() + 5_000, signal }));
  await expect(read()).rejects.toBe(lost);
  await expect(read()).rejects.toBe(lost);
  expect(run).toHaveBeenCalledTimes(1);
  // A new connection is wanted.
  facts.forget();
  await expect(read()).rejects.toBe(lost);
  expect(run).toHaveBeenCalledTimes(2);
  run.mockResolvedValue(["boot1 1 x"]);
  jest.setSystemTime(Date.now() + 60_000);
  expect((await read()).name).toBe("x");
  jest.useRealTimers();
});
