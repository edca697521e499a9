/** Progress is told only of what takes more than a second. */
import { makeStdioTerminal } from "../../../../src/commands/terminal/terminal";

async function written(milliseconds: number, note?: string): Promise<string> {
  jest.useFakeTimers();
  const lines: string[] = [];
  const spy = jest.spyOn(process.stderr, "write").mockImplementation((text) => {
    lines.push(String(text));
    return true;
  });
  try {
    const work = new Promise((done) => setTimeout(done, milliseconds));
    const terminal = makeStdioTerminal();
    const during = terminal.during("looking", () => work);
    if (note !== undefined) setTimeout(() => terminal.note(note), milliseconds - 100);
    await jest.advanceTimersByTimeAsync(milliseconds);
    await during;
    return lines.join("");
  } finally {
    spy.mockRestore();
    jest.useRealTimers();
  }
}

test("nothing of what is quick", async () => {
  expect(await written(900)).toBe("");
});

test("in a log a line after a second, and then every half minute", async () => {
  expect(await written(40_000)).toBe("looking ... 1 s\nlooking ... 31 s\n");
});

test("on a terminal, a note replaces the line with the progress", async () => {
  const { isTTY } = process.stderr;
  process.stderr.isTTY = true;
  try {
    const clear = "\r\u001b[K";
    expect(await written(1_500, "hv1: drained")).toBe(
      `${clear}looking ... 1 s${clear}hv1: drained\n${clear}`,
    );
  } finally {
    process.stderr.isTTY = isTTY;
  }
});

test("a result has its colors, and no other control character of the hosts", () => {
  const lines: string[] = [];
  const spy = jest.spyOn(process.stdout, "write").mockImplementation((text) => {
    lines.push(String(text));
    return true;
  });
  try {
    const red = "\u001b[31mred\u001b[39m";
    makeStdioTerminal().print(`${red}\n  \u001b[2J\u001b]0;title\u0007\u009b8m\rtext`);
    expect(lines).toEqual([`${red}\n   [2J ]0;title 8m text\n`]);
  } finally {
    spy.mockRestore();
  }
});
