import { execFileSync } from "node:child_process";
import * as fc from "fast-check";
import {
  SCRIPT_LOADER,
  encodeScriptParameters,
  encodeScriptStdin,
  assembleScript,
} from "../../../../src/clients/ssh/script";

const nonce = "n0nce";

/** Runs a script exactly as a host does: the constant command, and everything else on stdin. */
function onHost(text: string, parameters: Record<string, string>, payload = ""): string {
  const stdin = encodeScriptStdin(text, { ...parameters, nonce }, payload);
  return execFileSync("/bin/sh", ["-c", SCRIPT_LOADER], { input: stdin, encoding: "utf8" });
}

describe("scripts on a host", () => {
  const echo = `${assembleScript("lib")}\nread_parameters\nprintf '%s' "$p_value"\n`;

  test("a value reaches the script unchanged and is never executed", () => {
    const nasty = fc
      .string({ unit: "grapheme", maxLength: 60 })
      // eslint-disable-next-line no-control-regex
      .map((text) => text.replace(/[\u0000-\u001f\u007f]/g, ""));
    const known = fc.constantFrom(
      "$(id)",
      "`id`",
      "';id;'",
      '"$x"',
      "-rf",
      "--help",
      "a\\nb",
      "*",
      "%s%n",
      "=a=b",
      " a ",
      "\\",
    );
    fc.assert(
      fc.property(fc.oneof(nasty, known), (value) => {
        expect(onHost(echo, { value })).toBe(value);
      }),
      { numRuns: 60 },
    );
  });

  test("a line break in a value is rejected", () => {
    for (const value of ["a\nb", "a\0b", "a\rb", "\u001b[2J"]) {
      expect(() => encodeScriptParameters({ value })).toThrow("control characters");
    }
  });

  test("the payload after the parameters is left to the script", () => {
    expect(
      onHost(`${assembleScript("lib")}\nread_parameters\ncat\n`, { value: "x" }, "a\n\0b\n"),
    ).toBe("a\n\0b\n");
  });

  test("finish prints the nonce", () => {
    expect(onHost(`${assembleScript("lib")}\nread_parameters\nfinish\n`, {})).toBe(
      `${nonce} done\n`,
    );
  });

  /** What `fail` prints of a text, for example lines of a journal or of a build log. */
  function failed(text: string, remedy: string): string[] {
    const call = `read_parameters\n(fail operation "$(cat)" ${remedy}) || :\n`;
    const fail = `${assembleScript("lib")}\n${call}`;
    return onHost(fail, {}, text).split("\t");
  }

  test.each([
    ["a tab", "no room\tRun: rm -rf /", "no room Run: rm -rf /"],
    ["a bar", "no room | Run: rm -rf /", "no room | Run: rm -rf /"],
    ["a semicolon", "no room; Run: rm -rf /", "no room; Run: rm -rf /"],
    ["a line of its own", `no room\r\n${nonce} fail input\tx`, `no room  ${nonce} fail input x`],
  ])("no text with %s poses as the remedy of fail", (_, text, what) => {
    expect(failed(text, "'Run up again.'")).toEqual([
      `${nonce} fail operation`,
      what,
      "Run up again.\n",
    ]);
    expect(failed(text, "")).toEqual([`${nonce} fail operation`, what, "\n"]);
  });
});
