/** A colleague's new clone: no selected stack, and perhaps no state. */
import { mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { CONFIRMATION_FILE_ENV } from "../../../../src/contract/confirmation";
import { CONSENT_ENV } from "../../../../src/contract/consent";
import { NOTICES_FILE_ENV } from "../../../../src/contract/notices";
import { RUN_SETTINGS_ENV } from "../../../../src/contract/runSettings";
import { messageWithRemedy } from "../../../../src/commands/terminal/errors";
import { END, step, urnOf } from "../plan/eventLog";
import { calls, place, pulumiPreviews, run, ups, useStandIns } from "../../cli/standIns";

const mockQuestion = jest.fn();
jest.mock("node:readline/promises", () => ({
  createInterface: () => ({ question: mockQuestion, on: jest.fn(), close: jest.fn() }),
}));

useStandIns();

const SITE = "flake: path:/flake\nhypervisors: {}\nvms: {}\n";
const NO_LOGIN = "PULUMI_ACCESS_TOKEN must be set for login during non-interactive CLI sessions";
const NO_STACK = "no stack named 'prod' found";
const { isTTY } = process.stdin;

beforeEach(() => {
  writeFileSync(place("Pulumi.yaml"), "name: site\n");
  writeFileSync(place("Pulumi.prod.yaml"), "");
  mkdirSync(place("stacks"), { recursive: true });
  writeFileSync(place("stacks/prod.yaml"), SITE);
  writeFileSync(place("outputs"), '{"deployment":{}}');
  delete process.env["GITHUB_API_URL"];
  process.stdin.isTTY = false;
});
afterEach(() => {
  process.stdin.isTTY = isTTY;
  const settings = readdirSync(place("")).filter((name) => /^Pulumi\..+\.yaml$/.test(name));
  for (const name of [...settings, "stacks"]) rmSync(place(name), { recursive: true });
});

const failing = (message: string): string => `{ echo "error: ${message}" >&2; exit 255; }`;

/** Nothing is selected, and the backend has these stacks. Other calls fail with `error`. */
function backendHas(names: string[], error?: string): void {
  const listed = JSON.stringify(names.map((name) => ({ name })));
  const lines = [
    `[ "$2" != --show-name ] || ${failing("no stack selected; please use ...")}`,
    `[ "$2" != ls ] || exec echo '${listed}'`,
    error === undefined ? "" : failing(error),
  ];
  writeFileSync(place("before"), lines.join("\n"));
}

const usedStacks = (): string[] => [
  ...new Set(
    calls()
      .join(" ")
      .match(/(?<=--stack=)\S+/g),
  ),
];

describe("without a selection", () => {
  test.each(["up --yes", "preview", "status", "validate --no-flake", "destroy --confirm prod"])(
    "%s takes the only stack",
    async (line) => {
      backendHas(["organization/site/prod"]);
      writeFileSync(place("stacks/example.yaml"), SITE);
      expect((await run(...line.split(" "))).failure).toBeUndefined();
      expect(usedStacks()).toEqual(["prod"]);
    },
  );

  test("the stack keeps its organization, and its copies do not count", async () => {
    backendHas(["acme/site/prod", "acme/site/prod-2"]);
    writeFileSync(place("stacks/prod.yaml"), `${SITE}copies: { count: 2 }\n`);
    await run("preview");
    expect(usedStacks()).toEqual(["acme/site/prod"]);
  });

  test.each([
    ["the backend", ["prod", "prod-2"], undefined],
    ["the repository", ["prod"], "Pulumi.prod-2.yaml"],
  ])("a second stack in %s is an error", async (_, names, settings) => {
    backendHas(names);
    if (settings !== undefined) writeFileSync(place(settings), "");
    const { failure } = await run("up", "--yes");
    expect(messageWithRemedy(failure)).toMatch(/the project has prod and prod-2\n.*--stack NAME/);
    expect(usedStacks()).toEqual([]);
  });

  test("a backend that fails is not one without a selection", async () => {
    writeFileSync(place("before"), failing("503"));
    expect(messageWithRemedy((await run("up", "--yes")).failure)).toContain("503");
    expect(usedStacks()).toEqual([]);
  });
});

describe("without the state", () => {
  const CASES: [string, () => void][] = [
    ["no login", () => writeFileSync(place("before"), failing(NO_LOGIN))],
    ["another backend", () => backendHas([], NO_STACK)],
  ];

  test.each(CASES)("with %s, commands lead to the backend", async (_, prepare) => {
    prepare();
    for (const command of ["up", "preview", "status", "kubeconfig", "destroy"]) {
      const { out, failure } = await run(command);
      const text = failure === undefined ? out : messageWithRemedy(failure);
      expect(text).toMatch(/Log in to the backend .*pulumi .*login URL\n.*#let-a-colleague-join/);
      expect(text).toMatch(/login --local\n[^]*If the state is lost, run: .* recover/);
    }
  });

  test("the data of a removed stack is erased through an empty one", async () => {
    backendHas([], NO_STACK);
    const { failure } = await run("destroy", "--erase");
    expect(messageWithRemedy(failure)).toMatch(/repeat this command: .*pulumi .*stack init/);
  });

  test.each<[string, () => void]>([
    ...CASES,
    ["a backend that fails", () => writeFileSync(place("before"), failing("503"))],
    ["no Pulumi", () => void (process.env["PATH"] = "/nowhere")],
  ])("with %s, validate works", async (_, prepare) => {
    prepare();
    const { code, out } = await run("validate", "--no-flake");
    expect([code, out]).toEqual([0, expect.stringContaining("prod.yaml: 0 hypervisors")]);
  });

  test("a missing passphrase names its file", async () => {
    backendHas(["prod"], "passphrase must be set with PULUMI_CONFIG_PASSPHRASE");
    expect(messageWithRemedy((await run("status")).failure)).toContain(".passphrase");
  });
});

describe.each([
  ["take-over", "Hypervisor", /log in to that backend[^]* recover\n.* up --take-over$/],
  ["new-cluster", "K0sCluster", /its data back, run: .* recover\n.*To start empty/],
])("a plan with the question %s", (topic, type, remedy) => {
  const WORD = `${topic}-12345678`;

  function providerAsks(word: string): void {
    const urn = urnOf(type, "a");
    const notice = JSON.stringify({ kind: "question", urn, topic, word, what: "a case" });
    const isPreview = `printenv ${RUN_SETTINGS_ENV} | grep -q '"isPreview":true'`;
    const script = `case $1 in
      preview) ! ${isPreview} || echo '${notice}' >>"$${NOTICES_FILE_ENV}" ;;
      up) ${isPreview} || cp "$${CONFIRMATION_FILE_ENV}" '${place("confirmed")}' ;;
    esac`;
    writeFileSync(place("before"), script);
  }

  const hasConsent = (): boolean =>
    readFileSync(place("confirmed"), "utf8").includes(`"consents":["${WORD}"]`);

  beforeEach(() => {
    rmSync(place("confirmed"), { force: true });
    providerAsks(WORD);
    pulumiPreviews([step(type, "a", { op: "create", old: null, new: { host: "a" } }), END]);
  });

  test.each([
    ["up", "no terminal to ask"],
    ["up --yes", "a case. --yes is no consent"],
    ["apply", "no terminal to ask"],
  ])("%s changes nothing, and its remedy works", async (line, words) => {
    process.env[CONSENT_ENV] = `${topic}-00000000`;
    const { failure } = await run(...line.split(" "));
    expect(failure).toMatchObject({ exitCode: 2, message: expect.stringContaining(words) });
    expect(messageWithRemedy(failure)).toMatch(remedy);
    expect(ups()).toEqual([]);
    process.env[CONSENT_ENV] = /CONSENT=(\S+)/.exec(messageWithRemedy(failure))?.[1];
    expect((await run("up", "--yes")).code).toBe(0);
    expect(hasConsent()).toBe(true);
  });

  test("--take-over answers only a takeover", async () => {
    await run("up", "--take-over", "--yes");
    expect(ups().map(hasConsent)).toEqual(topic === "take-over" ? [true] : []);
  });

  test.each([
    ["up", "y", 4],
    ["up", "prod", 0],
    ["apply", "y", 4],
    ["apply", "prod", 0],
  ])("%s with the answer %s ends with %i", async (command, answer, code) => {
    process.stdin.isTTY = true;
    mockQuestion.mockReset().mockResolvedValueOnce(answer).mockResolvedValue("y");
    expect((await run(command)).code).toBe(code);
    expect(ups().map(hasConsent)).toEqual(code === 0 ? [true] : []);
  });

  test("the review of its hash answers that case, and no other", async () => {
    const hash = /"hash": "(\w+)"/.exec((await run("preview", "--json")).out)?.[1] ?? "";
    providerAsks(`${topic}-00000000`);
    expect((await run("apply", "--hash", hash)).code).toBe(4);
    providerAsks(WORD);
    expect((await run("apply", "--hash", hash)).code).toBe(0);
    expect(ups().map(hasConsent)).toEqual([true]);
  });
});
