/** Ports for the programs that tests start. */
import { createServer } from "node:net";
import { freePorts } from "../../../dev/lab/machines/freePorts";

const drawn: number[] = [];
jest.mock("node:crypto", () => ({
  ...jest.requireActual<object>("node:crypto"),
  randomInt: (from: number, to: number): number =>
    drawn.shift() ?? from + Math.floor(Math.random() * (to - from)),
}));

test("the kernel gives none of them to a connection", async () => {
  const ports = await freePorts(3);
  expect(new Set(ports).size).toBe(3);
  expect(Math.max(...ports)).toBeLessThan(32_768);
});

test("a port is not given out again, although nothing has bound it yet", async () => {
  const [first = 0] = await freePorts(1);
  drawn.push(first);
  expect(await freePorts(1)).not.toEqual([first]);
  expect(drawn).toEqual([]);
});

test("a port on which another program listens is skipped", async () => {
  const server = createServer();
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  const address = server.address();
  const taken = typeof address === "object" ? (address?.port ?? 0) : 0;
  drawn.push(taken);
  expect(await freePorts(1)).not.toEqual([taken]);
  server.close();
});
