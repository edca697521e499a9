/** A move that is killed at each of its steps. The soak kills it in each state of the files. */
import * as fs from "node:fs";
import { GUARD, spread } from "../selection";
import { distinctKillsOnHosts } from "./distinctKills";
import { FIRST, MOVED, expectNewestData, expectSettled, hosts, hv2, killMoveAt } from "./movedVm";
import {
  runningOn,
  siteWith,
  snapshot,
  stack,
  startEverywhere,
  useMovedVm,
  write,
} from "./movedVm";

const STEPS = [
  "hold",
  "prepare",
  "microvm-stop",
  "move-send",
  "move-receive",
  "install",
  "hand-over",
  "accept",
  "microvm-apply",
];
let beforeMove: () => void;
let commandsOf: (step: string) => number[];

useMovedVm();
beforeAll(async () => {
  await killMoveAt("hold");
  beforeMove = snapshot("before");
  commandsOf = await distinctKillsOnHosts(hosts, () => stack.up(MOVED), 1);
});

async function undo(): Promise<void> {
  const mayHaveRun =
    fs.existsSync(hv2.path("state/vms/kc1.json")) &&
    !fs.existsSync(hv2.path("state/held/kc1/move"));
  const site = mayHaveRun ? siteWith("hv1", "hv2") : FIRST;
  if (mayHaveRun) await expect(stack.up(FIRST)).rejects.toThrow("movedFrom");
  await stack.up(site);
  await expectSettled(site, "hv1");
}

async function finish(): Promise<void> {
  await stack.up(MOVED);
  await expectSettled(MOVED, "hv2");
}

test.each(spread(STEPS, 2))(
  `killed in %s, the VM runs at most once and with its newest data ${GUARD}`,
  async (step) => {
    expect(commandsOf(step)).not.toEqual([]);
    for (const command of commandsOf(step)) {
      beforeMove();
      await killMoveAt(step, command);
      expect(runningOn().length).toBeLessThan(2);
      for (const host of runningOn()) {
        expectNewestData(host);
        write(host, "after the kill");
      }
      await ((command + STEPS.indexOf(step)) % 2 === 0 ? finish() : undo());
      startEverywhere();
      expect(runningOn()).toHaveLength(1);
    }
  },
  1_800_000,
);
