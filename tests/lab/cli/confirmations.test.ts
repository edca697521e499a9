/**
 * What a user confirms is what happens. Something changes between the question of a command and
 * its deletions, and the hosts must then lose nothing that the question has not listed. The test
 * knows only the screen and the files on the hosts.
 */
import { sample } from "../../sample";
import { SELECTION, soakTest } from "../../selection";
import { TwoStacks } from "./twoStacks";
import type { Vms } from "./twoStacks";

const stacks = new TwoStacks();

/** What dev has deployed. `old` has left it, and its data has stayed on the host. */
const DEPLOYED: Vms = { kept: "retain", gone: "delete", other: "delete" };
const WITHOUT_GONE: Vms = { kept: "retain", other: "delete" };

beforeAll(async () => {
  await stacks.create();
  await stacks.deploy("prod", { ledger: "delete" });
  await stacks.deploy("dev", { ...DEPLOYED, old: "retain" });
  await stacks.deploy("dev", DEPLOYED);
  await stacks.save();
});
afterAll(() => stacks.remove());

interface Command {
  words: string;
  answer: string;
  /** The site file of dev while the command starts. */
  site: Vms;
  /** It deletes through Pulumi. */
  hasEngine?: true;
}

const UP: Command = { words: "up", answer: "y", site: WITHOUT_GONE, hasEngine: true };
const DESTROY: Command = { words: "destroy", answer: "dev", site: DEPLOYED, hasEngine: true };
const ERASE: Command = { ...DESTROY, words: "destroy --erase" };
const APPLY: Command = { ...UP, words: "apply" };
const PURGE: Command = { words: "purge old.var", answer: "old.var", site: DEPLOYED };
const PURGE_VM: Command = { words: "purge --erase old", answer: "old", site: DEPLOYED };
const COMMANDS = [UP, APPLY, DESTROY, ERASE, PURGE, PURGE_VM];

/** A colleague deploys these sites in turn. The checkout keeps its own site file. */
async function deployElsewhere(own: Vms, ...sites: Vms[]): Promise<void> {
  for (const site of sites) await stacks.deploy("dev", site);
  stacks.writeSite("dev", own);
}

/** Each gets the site file of the command. */
const CHANGES = {
  "the site loses a VM": () => stacks.writeSite("dev", { kept: "retain" }),
  "the site protects all": () =>
    stacks.writeSite("dev", { ...DEPLOYED, old: "retain" }, { protect: true }),
  "prod is selected": () => stacks.pulumi("stack", "select", "prod"),
  "the state gets onDelete: delete": () =>
    stacks.editState(/"onDelete": "retain"/g, '"onDelete": "delete"'),
  "an up adds a VM": (own: Vms) => deployElsewhere(own, { ...DEPLOYED, new: "delete" }),
  "an up takes old back": (own: Vms) => deployElsewhere(own, { ...DEPLOYED, old: "delete" }),
  "two ups make gone anew": (own: Vms) => deployElsewhere(own, WITHOUT_GONE, DEPLOYED),
};
type Change = keyof typeof CHANGES;

const BEFORE_ANSWER = "before the answer";
const AT_ENGINE = "after its last look at the state";

/** The part of a question that names losses. */
const lossesIn = (screen: string): string =>
  screen.replace(/To keep:[^]*/, "").replace(/.*stays on the host.*/g, "");

/** Runs the command with the change. Returns its exit code, and the paths that it has deleted. */
async function attempt(command: Command, moment: string, change?: Change) {
  await stacks.restore();
  stacks.writeSite("dev", command.site);
  const asking = await stacks.ask(command.words);
  const question = asking.screen();
  const listed = (await stacks.data()).filter((file) =>
    lossesIn(question).includes(file.replace(/ .*/, "")),
  );
  if (moment === AT_ENGINE) {
    asking.type(command.answer);
    await asking.startsPulumi();
  }
  if (change !== undefined) await CHANGES[change](command.site);
  const before = await stacks.data();
  asking.letPulumiGo();
  if (moment === BEFORE_ANSWER) asking.type(command.answer);
  const code = await asking.ended;
  const left = await stacks.data();
  const lost = before.filter((file) => !left.includes(file));

  const outcome = { code, unlisted: lost.filter((file) => !listed.includes(file)) };
  // The screen is part of the comparison only to be shown with a failure.
  const screen = asking.screen();
  expect({ ...outcome, screen }).toEqual({ code: code === 0 ? 0 : 4, unlisted: [], screen });
  expect(question).toMatch(/(Apply this plan|Type \S+ to).*\bdev\b|Type dev/);
  if (code === 0) expect(listed.filter((file) => left.includes(file))).toEqual([]);
  return { code, lost: lost.map((file) => file.replace(/^.*microvms\/| .*/g, "")).sort() };
}

test.each([
  { command: UP, lost: ["gone/var.img"] },
  { command: APPLY, lost: ["gone/var.img"] },
  { command: PURGE, lost: ["old/var.img"] },
  { command: PURGE_VM, lost: ["old/etc", "old/var.img"] },
  {
    command: ERASE,
    lost: ["gone", "kept", "old", "other"].flatMap((vm) => [`${vm}/etc`, `${vm}/var.img`]),
  },
])("$command.words deletes what its question names", async ({ command, lost }) => {
  expect(await attempt(command, BEFORE_ANSWER)).toEqual({ code: 0, lost });
});

test("up changes nothing if the site loses a VM before the answer", async () => {
  expect(await attempt(UP, BEFORE_ANSWER, "the site loses a VM")).toEqual({ code: 4, lost: [] });
});

test("destroy keeps to its stack if another one is selected as Pulumi starts", async () => {
  expect(await attempt(DESTROY, AT_ENGINE, "prod is selected")).toEqual({
    code: 0,
    lost: ["gone/var.img", "other/var.img"],
  });
});

/** The other changes do not concern `old`. */
const OF_PURGE: Change[] = ["the site protects all", "prod is selected", "an up takes old back"];
const isChange = (name: string): name is Change => name in CHANGES;

// CI has such changes without Pulumi: tests/scripts/remedies/destroy and the unit test applyAsks.
describe.each(COMMANDS)("$words loses only what it has listed", (command) => {
  const moments = command.hasEngine ? [BEFORE_ANSWER, AT_ENGINE] : [BEFORE_ANSWER];
  const changes = command.hasEngine ? Object.keys(CHANGES).filter(isChange) : OF_PURGE;
  const rows = changes.flatMap((change) => moments.map((moment) => ({ change, moment })));
  soakTest.each(sample(command.words, rows, 2))(
    `$change $moment (${SELECTION})`,
    async ({ change, moment }) => {
      const { lost } = await attempt(command, moment, change);
      const isNeeded = change === "an up takes old back" && !command.hasEngine;
      const isProtected = change === "the site protects all" && moment === BEFORE_ANSWER;
      if (isNeeded || isProtected) expect(lost).toEqual([]);
    },
  );
});
