/** How runs share the SSH sessions of a machine. */
import { SshTransport } from "../../../../src/clients/ssh/transport";
import { Wait } from "../../../../src/base/wait";

test("a read finds a session while operations use all others, maybe for hours", async () => {
  const transport = new SshTransport("hv1", () => new Promise(() => undefined));
  const end = new AbortController();
  const withSession: string[] = [];
  const begin = (name: string, isBrief: boolean): Promise<unknown> => {
    const wait = new Wait("hv1", { deadline: Infinity, signal: end.signal });
    const onStage = (): void => void withSession.push(name);
    return transport.run({ script: "", parameters: {}, wait, isBrief, onStage }, name);
  };
  const operations = Array.from({ length: 10 }, () => begin("operation", false));
  const reads = [begin("read", true), begin("read", true)];
  await Promise.resolve();
  expect(withSession).toEqual([...Array.from({ length: 7 }, () => "operation"), "read"]);
  end.abort();
  const results = await Promise.allSettled([...operations, ...reads]);
  expect(results.map(({ status }) => status)).toEqual(results.map(() => "rejected"));
});
