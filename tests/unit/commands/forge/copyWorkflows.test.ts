/** The steps of GitHub's workflows. Their programs are stand-ins, except `copy comment`. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { formatCommentMarker } from "../../../../src/commands/forge/marker";
import { runWorkflow } from "../../../workflowRunner";
import { FakeForge } from "./fakeForge";
import { run } from "../../cli/standIns";

/**
 * Prints its call and its secrets. Exits with CODE if the call contains FAILING. If it contains
 * SLOW, it works for 15 seconds, and only SIGTERM ends it earlier.
 */
const PROGRAM = `#!/bin/sh
call="\${0##*/} $*"
echo "$call [$PULUMI_CONFIG_PASSPHRASE$GITHUB_TOKEN$KUBECONFIG]"
case $call in *"$FAILING"*) exit "$CODE" ;; esac
case $call in *"$SLOW"*)
  trap 'echo got SIGINT' INT
  trap 'echo got SIGTERM; exit 1' TERM
  echo working
  for _ in $(seq 30); do sleep 0.5; done ;;
esac
`;
const COPY = "pulumi-microvm --stack dev copy";
const CONTEXT = {
  "github.token": "token",
  "github.event.pull_request.number": "17",
  "runner.temp": "/temp",
  "secrets.PULUMI_CONFIG_PASSPHRASE": "passphrase",
  "vars.COPIES_STACK": "dev",
};
const before = process.env;
let cwd = "";

beforeAll(() => {
  cwd = mkdtempSync(join(tmpdir(), "pulumi-microvm-workflow-"));
  mkdirSync(join(cwd, "node_modules/.bin"), { recursive: true });
  for (const name of ["nix", "npm", "kubectl", "node_modules/.bin/pulumi-microvm"]) {
    writeFileSync(join(cwd, name), PROGRAM, { mode: 0o755 });
  }
  writeFileSync(join(cwd, "Pulumi.yaml"), "name: site\n");
  const event = { pull_request: { number: 17, head: { sha: "abc1234" } } };
  writeFileSync(join(cwd, "event"), JSON.stringify(event));
});
afterAll(() => rmSync(cwd, { recursive: true }));

let forge: FakeForge;
beforeAll(async () => {
  forge = await FakeForge.start("github");
  process.env = {
    GITHUB_API_URL: forge.apiUrl,
    GITHUB_REPOSITORY: "me/site",
    GITHUB_TOKEN: "token",
    GITHUB_EVENT_PATH: join(cwd, "event"),
    PATH: `${cwd}${delimiter}${before["PATH"] ?? ""}`,
  };
});
afterAll(async () => {
  process.env = before;
  await forge.stop();
});

async function job(name: string, failing = "nothing", slow = "nothing", code = "1") {
  const env = {
    PATH: process.env["PATH"],
    RUNNER_TEMP: "/temp",
    GITHUB_ENV: join(cwd, "env"),
    FAILING: failing,
    SLOW: slow,
    CODE: code,
  };
  const runner = { cwd, env, cancelsAt: "working" };
  const { result, log } = await runWorkflow(name, CONTEXT, runner);
  return { result, calls: log.match(/^(pulumi-microvm|kubectl|got) .*/gm) ?? [] };
}

test("the signals of a cancellation reach the command, and down follows up", async () => {
  const [up, down, drift, ...others] = await Promise.all([
    job("copy.yml", "nothing", "copy up"),
    job("copy.yml", "nothing", "copy down"),
    job("drift.yml", "nothing", "prod drift"),
    job("sweep.yml", "nothing", "copy sweep"),
    job("preview.yml", "nothing", "prod preview"),
    job("apply.yml", "nothing", "prod apply"),
    job("destroy.yml", "nothing", "prod destroy"),
  ]);
  const signals = ["got SIGINT", "got SIGTERM"];
  expect(up.calls.slice(2, 5)).toEqual([...signals, `${COPY} down ci-pr-17 [passphrase]`]);
  expect(down.calls.slice(1, 3)).toEqual(signals);
  expect(drift.calls.slice(1)).toEqual(["got SIGTERM"]);
  for (const { calls } of others) expect(calls.slice(-2)).toEqual(signals);
});

test.each([
  ["5", "success"],
  ["1", "failure"],
])("the exit code %s of drift is a %s", async (code, result) => {
  expect(await job("drift.yml", "prod drift", "nothing", code)).toMatchObject({ result });
});

test("each step gets only its own secret", async () => {
  expect((await job("copy.yml")).calls).toEqual([
    `${COPY} down ci-pr-17 [passphrase]`,
    `${COPY} up ci-pr-17 --kubeconfig /temp/kube [passphrase]`,
    "kubectl wait --for=condition=Ready nodes --all [/temp/kube]",
    `${COPY} down ci-pr-17 [passphrase]`,
    `${COPY} comment success success success [token]`,
  ]);
  expect((await job("sweep.yml")).calls).toEqual([`${COPY} sweep [passphrase]`]);
});

test("the copy is always removed, and one comment beside the preview reports it", async () => {
  const facts = { stack: "site/dev", commit: "", hash: "", entries: {} };
  const preview = formatCommentMarker({ kind: "preview", ...facts }, undefined);
  forge.comment(17, forge.login, preview);
  for (const [failing, text] of [
    ["copy up", /dev`: not run\n\n- Create.*failed.*\n- Remove.*passed/],
    ["kubectl wait", /dev`: \*\*failed.*\n\n- Create.*passed\n- Remove.*passed/],
    ["copy down", /Create.*not run\n- Remove.*failed.*\n\nThe temporary cluster may still be/],
    ["nothing", /dev`: passed\n\n.*passed\n.*passed\n\nCommit `abc1234`/],
  ] as const) {
    const { result, calls } = await job("copy.yml", failing);
    expect(result).toBe(failing === "nothing" ? "success" : "failure");
    const words = calls.at(-1)?.split(" ").slice(1, -1) ?? [];
    expect((await run("-C", cwd, ...words)).failure).toBeUndefined();
    expect(forge.comments.map(({ body }) => body)).toEqual([preview, expect.stringMatching(text)]);
  }
  const { failure } = await run("-C", cwd, "-s", "dev", "copy", "comment", "ok", "", "");
  expect(failure).toMatchObject({ exitCode: 2 });
});

test("after a failed installation, no command runs", async () => {
  expect(await job("copy.yml", "npm ci")).toEqual({ result: "failure", calls: [] });
});
