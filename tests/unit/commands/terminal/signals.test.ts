/** The signals that Pulumi gets when the program is ended. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import type * as Fs from "node:fs";
import { forwardSignals } from "../../../../src/commands/terminal/interrupt";

const mockProcess = { hasTerminal: false };
jest.mock("node:fs", () => {
  const fs = jest.requireActual<typeof Fs>("node:fs");
  const openSync = (path: string): number => {
    expect(path).toBe("/dev/tty");
    if (!mockProcess.hasTerminal) throw new Error("ENXIO: no such device or address");
    return fs.openSync("/dev/null", "r");
  };
  return { ...fs, openSync };
});

test.each([
  ["a terminal has sent SIGINT to Pulumi too", true, ["SIGTERM"]],
  ["without a terminal, Pulumi gets all", false, ["SIGINT", "SIGTERM"]],
])("%s", async (_, hasTerminal, expected) => {
  mockProcess.hasTerminal = hasTerminal;
  const child = spawn("sleep", ["60"]);
  const kill = jest.spyOn(child, "kill");
  forwardSignals(child);
  process.emit("SIGINT");
  process.emit("SIGTERM");
  expect(kill.mock.calls.flat()).toEqual(expected);
  await once(child, "close");
});
