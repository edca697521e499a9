/**
 * Fails each call of a program in the probe of a guest. That may only cost facts whose loss the
 * sweep in memory tries, and must not show a controller in a better state: tests/sweep/sweep.ts.
 */
import * as fs from "node:fs";
import { parseGuestFacts } from "../../src/clients/host/facts/guestFacts";
import { ASKED_FACTS } from "../sweep/reads";
import { installStrangeK0s } from "./fakeK0s";
import { Sandbox } from "./sandbox";

let box: Sandbox;
beforeEach(() => {
  box = new Sandbox();
});
afterEach(() => box.remove());

/** These ask another process or a disk. The probe's other programs only convert text. */
const PROGRAMS = ["k0s", "curl", "systemctl", "journalctl", "df"];

/** Curl and `timeout` end a program that is late, so that is an exit code too. */
const FAILURES = {
  fails: "exit 1",
  "times out": "kill -KILL $$",
  "is garbled": "echo '<html>'; exit 0",
};

/** Lets each program record its call, and fail if that is the call in the file `broken`. */
function watch(program: string): void {
  fs.renameSync(box.path("bin", program), box.path("bin", `${program}.real`));
  box.stub(
    program,
    `call="${program} $*"; echo "$call" >>"$BOX/calls"
    read -r broken <"$BOX/broken"; [ "$call" != "$broken" ] || . "$BOX/failure"
    exec "$BOX/bin/${program}.real" "$@"`,
  );
}

const probe = (): string[] => box.ask(["guest-probe", "read"]).split("\n");

/** The names of the facts of k0s that only one of the two answers has in this form. */
const changedFacts = (one: string[], other: string[]): string[] =>
  [...one, ...other]
    .filter((line) => line.startsWith("k0s\t") && one.includes(line) !== other.includes(line))
    .map((line) => line.split("\t")[1]?.replace(/-failure$/, "") ?? "");

test("a controller with an alarm and a full disk shows each, or that it was not read", () => {
  installStrangeK0s(box, "controller");
  fs.rmSync(box.path("systems", "current-system"), { force: true });
  box.write("k0s/alarms", '{"header":{},"alarms":[{"memberID":"1","alarm":"NOSPACE"}]}');
  box.stub("df", "echo '99 0 1 9 /var'");
  box.stub("journalctl", "");
  PROGRAMS.forEach(watch);
  box.write("broken", "\n");
  const whole = probe();
  const calls = fs.readFileSync(box.path("calls"), "utf8").trim().split("\n");
  expect(calls).toContainEqual(expect.stringContaining("/v3/maintenance/alarm"));

  for (const call of calls) {
    for (const [failure, code] of Object.entries(FAILURES)) {
      box.write("broken", `${call}\n`);
      box.write("failure", code);
      const lines = probe();
      const { etcdAlarms, shortages, areDisksUnread } = parseGuestFacts("kc1", lines, 0).k0s ?? {};
      expect({
        if: `${call} ${failure}`,
        unswept: changedFacts(whole, lines).filter((one) => !ASKED_FACTS.includes(one)),
        hidesAlarm: etcdAlarms?.isRead === true && etcdAlarms.value.length === 0,
        hidesDisk: shortages === undefined && areDisksUnread !== true,
      }).toEqual({ if: `${call} ${failure}`, unswept: [], hidesAlarm: false, hidesDisk: false });
    }
  }
});
