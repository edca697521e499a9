/** Encrypted files that were edited without sops. tests/kube has a file with the real sops. */
import { readFileSync } from "node:fs";
import { stringify } from "yaml";
import { CommandError, MissingProgram, PROGRAMS } from "../../../../src/gitops/tree/commands";
import type { CommandRunner } from "../../../../src/gitops/tree/commands";
import { parseGoYaml } from "../../../../src/gitops/tree/goYaml";
import { mapAt } from "../../../../src/gitops/tree/json";
import type { JsonMap } from "../../../../src/gitops/tree/json";
import { documented } from "../../../troubleshooting";
import { removeTrees } from "../simpleTree";
import { forecastOf, kustomization, secret } from "./cluster";
import type { Edits } from "./cluster";

afterAll(removeTrees);

/** 32 times the byte 0x42. */
const KEY = "AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX";
const OURS = "age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj";
const FAILED = "Error decrypting tree: Error walking tree: Could not decrypt value:";

/** The value of an entry works only if it is `ENC[NAME]`. The messages are those of sops 3.13. */
function failureOf([name, value]: [string, unknown]): string[] {
  if (typeof value !== "string") {
    return [
      "panic: interface conversion: interface {} is int, not string\n\ngoroutine 1 [running]:\n" +
        "github.com/getsops/sops/v3.Tree.Decrypt.Tree.Decrypt.func1.func2({0x562896da2b60})",
    ];
  }
  if (value.startsWith(`ENC[${name}`)) return [];
  return value.startsWith("ENC[")
    ? [`${FAILED} Could not decrypt with AES_GCM: cipher: message authentication failed`]
    : [`${FAILED} Input string ${value} does not match sops' data format`];
}

let runs = 0;
beforeEach(() => (runs = 0));

const fakeSops: CommandRunner = async (program, args, options) => {
  if (program !== "sops") return PROGRAMS.command(program, args, options);
  runs += 1;
  expect(args).toContain("--ignore-mac");
  expect(args.join()).not.toContain(KEY);
  const file = parseGoYaml(readFileSync(args.at(-1) ?? "", "utf8"));
  const [failure] = Object.entries(mapAt(file, "stringData")).flatMap(failureOf);
  if (failure !== undefined) throw new CommandError(failure);
  return "";
};

const encrypted = (name: string, entries: JsonMap, recipient = OURS): string =>
  stringify({ ...secret(name, entries), sops: { age: [{ recipient }], mac: "ENC[m]" } });

const decrypting = (spec: JsonMap = {}): JsonMap[] => [
  kustomization("app", { decryption: { provider: "sops", secretRef: { name: "age" } }, ...spec }),
];
const BEFORE = {
  root: decrypting(),
  "app/kustomization.yaml": "resources: [a.yaml, b.yaml]\n",
  "app/a.yaml": encrypted("a", { token: "ENC[token]" }),
  "app/b.yaml": encrypted("b", { token: "ENC[token]" }),
};
const RENAMED = encrypted("a", { other: "ENC[token]" });

const forecastAfter = (edits: Edits, command = fakeSops) =>
  forecastOf(BEFORE, edits, { sops: { ageKey: KEY, command } });

test.each([
  ["renamed", RENAMED],
  ["added in plain text", encrypted("a", { token: "ENC[token]", more: "canary" })],
  ["added as a number", encrypted("a", { token: "ENC[token]", more: 12 })],
  ["renamed in a later document", `${encrypted("c", { c: "ENC[c]" })}---\n${RENAMED}`],
])("an entry that is %s is refused", async (_, text) => {
  const found = await forecastAfter({ "app/a.yaml": text });
  expect(found.refusal).toMatch(
    /Nothing is pushed.\n.*cannot decrypt app\/a.yaml: .*\n.*sops edit/,
  );
  expect(found.refusal).toMatch(documented("damaged secret"));
  expect(found.text).not.toMatch(/canary|a new name/);
});

test("only a changed file is decrypted", async () => {
  await forecastAfter({ "README.md": "text" });
  expect(runs).toBe(0);
  const found = await forecastAfter({ "app/a.yaml": encrypted("a", { other: "ENC[other]" }) });
  expect([found.refusal, found.plan.unread, runs]).toEqual([undefined, [], 1]);
});

test.each<[string, Edits]>([
  ["is for another key", { "app/a.yaml": RENAMED.replace(OURS, "age1other") }],
  ["Flux does not decrypt", { "app/a.yaml": RENAMED, root: [kustomization("app")] }],
  ["is suspended", { "app/a.yaml": RENAMED, root: decrypting({ suspend: true }) }],
])("sops does not run for a file that %s", async (_, edits) => {
  expect([(await forecastAfter(edits)).refusal, runs]).toEqual([undefined, 0]);
});

test("without sops, the plan says what it has not checked", async () => {
  const lacking: CommandRunner = (program, ...rest) =>
    program === "sops"
      ? Promise.reject(new MissingProgram("sops is not on the PATH"))
      : PROGRAMS.command(program, ...rest);
  const found = await forecastAfter({ "app/a.yaml": RENAMED }, lacking);
  expect(found.refusal).toBeUndefined();
  expect(found.plan.unread).toEqual([
    "whether Flux can decrypt app/a.yaml: sops is not on the PATH",
  ]);
});
