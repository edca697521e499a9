/** The evaluation of a list of systems by several processes of the real Nix. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { evaluateSystems } from "../../src/evaluation/batches";
import type { EvaluatedSystem } from "../../src/evaluation/batch";
import type { NixLimits } from "../../src/evaluation/batches";
import { Workplace, flakeText, run } from "./flakes";

const NAMES = ["a", "b", "c", "d", "e", 'f"${x}\\'];
const ROOMY = { memoryMiB: 6144, cores: 2 };
const counted = jest.fn(run);
let at: Workplace;
let done: EvaluatedSystem[];

beforeEach(() => {
  at = new Workplace();
  done = [];
  counted.mockReset().mockImplementation(run);
  mkdirSync(at.site);
  const machines = Object.fromEntries(NAMES.map((name) => [name, { vcpu: 1 }]));
  writeFileSync(join(at.site, "site.json"), JSON.stringify({ machines }));
  at.write(flakeText("{ inherit name; }"));
});
afterEach(() => at.remove());

function evaluate(names = NAMES, limits: NixLimits = ROOMY) {
  const references = { flake: `path:${at.flake}`, site: `path:${at.site}` };
  const systems = names.map((name) => ({ kind: "machines" as const, name }));
  return evaluateSystems(counted, references, systems, (one) => done.push(one), limits);
}
const namesDone = (): string[] => done.map(({ name }) => name).sort();
const failure = (...given: Parameters<typeof evaluate>): Promise<string> =>
  evaluate(...given).then(() => "no error", String);

test("reports each system once, from one process for each core", async () => {
  expect((await evaluate()).value).toEqual({ version: 1, machines: NAMES, hypervisors: [] });
  expect(namesDone()).toEqual(NAMES);
  for (const { name, value } of done) expect(value).toEqual({ name });
  expect(counted).toHaveBeenCalledTimes(2);
});

test("evaluates only the listed systems, and skips those that the flake lacks", async () => {
  at.write(flakeText('if name == "b" then { } else throw "not listed"'));
  expect((await evaluate(["absent", "b"])).value).toMatchObject({ machines: NAMES });
  expect(namesDone()).toEqual(["b"]);
});

test("keeps warnings with their system, and those of the flake apart", async () => {
  const text = flakeText('if name == "b" then builtins.trace "warning: old\\noption" { } else { }');
  at.write(text.replace("pulumiMicrovm = {", 'pulumiMicrovm = builtins.trace "a typo" {'));
  expect((await evaluate(["a", "b", "c"])).warnings).toEqual(["a typo"]);
  expect(done.map(({ warnings }) => warnings)).toEqual([[], ["old\noption"], []]);
});

test("the first system that fails ends the evaluation, and earlier ones are kept", async () => {
  at.write(flakeText('if name == "a" then { } else throw "a common module"'));
  expect(await failure(NAMES, { ...ROOMY, cores: 1 })).toMatch(
    /^Error: machines\.b: .*error: a common module\nNot evaluated: 4 systems\.$/s,
  );
  expect(namesDone()).toEqual(["a"]);
  expect(counted).toHaveBeenCalledTimes(1);
});

test("a fault of the flake is one error without a system", async () => {
  at.write(flakeText().replace("in\n", ""));
  const message = await failure();
  expect(message.match(/syntax error, unexpected/g)).toHaveLength(1);
  expect(message).not.toMatch(/machines\.a|Not evaluated/);
});

const SPIN = "builtins.foldl' (n: _: builtins.foldl' builtins.add n list) 0 list";
const SLOW = `let list = builtins.genList (n: n) 100000; in ${SPIN}`;

test("a process that has used up the memory is replaced, and no system is lost", async () => {
  // b computes for minutes in the first process. The second one reads a flake where it is quick.
  at.write(flakeText(`if name == "b" then ${SLOW} else { }`));
  const references = { flake: `path:${at.flake}`, site: `path:${at.site}` };
  const systems = ["a", "b"].map((name) => ({ kind: "machines" as const, name }));
  const onDone = (one: EvaluatedSystem): void => {
    done.push(one);
    at.write(flakeText("{ }"));
  };
  await evaluateSystems(counted, references, systems, onDone, { memoryMiB: 1, cores: 2 });
  expect(done.map(({ name }) => name)).toEqual(["a", "b"]);
  expect(counted).toHaveBeenCalledTimes(2);
});

test("a system is evaluated again if its process has lost the derivation", async () => {
  // As with Determinate Nix, the file exists only after a process that was not cut short.
  const drvPath = join(at.directory, "late.drv");
  const late = `deployment name // { drvPath = "${drvPath}"; }`;
  at.write(flakeText(`if name == "a" then ${late} else ${SLOW}`));
  counted.mockImplementation(async (...command) => {
    const printed = await run(...command).finally(() => at.write(flakeText(late)));
    writeFileSync(drvPath, "");
    return printed;
  });
  await evaluate(["a", "b"], { memoryMiB: 1, cores: 1 });
  expect(namesDone()).toEqual(["a", "b"]);
  expect(counted).toHaveBeenCalledTimes(3);
});
