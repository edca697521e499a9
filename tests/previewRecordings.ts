/**
 * Recordings of real previews in tests/fixtures/previews: tests/lab/cli/report.test.ts and
 * clusters/members.test.ts make them, and check that they are current. readme.record.ts makes
 * `flux`.
 */
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildPreview } from "../src/commands/plan/build";
import type { PulumiRunOutput } from "../src/commands/pulumi/engine";
import { planComment } from "../src/commands/plan/report/comment";

export const RECORDINGS = join(__dirname, "fixtures", "previews");

export function writeRecording(name: string, { events, notices, exitCode }: PulumiRunOutput): void {
  const directory = join(RECORDINGS, name);
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "events.jsonl"), events);
  writeFileSync(join(directory, "notices.jsonl"), notices);
  writeFileSync(join(directory, "exit-code"), `${exitCode}\n`);
}

export const recordingNames = (): string[] => readdirSync(RECORDINGS).sort();

export function readRecording(name: string): PulumiRunOutput {
  const read = (file: string): string => readFileSync(join(RECORDINGS, name, file), "utf8");
  return {
    events: read("events.jsonl"),
    notices: read("notices.jsonl"),
    plan: "",
    stderr: "",
    exitCode: Number(read("exit-code")),
  };
}

export function commentOf(recording: PulumiRunOutput): string {
  const { model, hash } = buildPreview(recording, "key");
  return planComment(model, {
    stack: "",
    commit: "5f1c2b0a9d8e7f6a5b4c3d2e1f0a9b8c7d6e5f4a",
    jobUrl: "https://git.example/me/site/actions/runs/7",
    command: "pulumi-microvm preview --stack lab",
    hash: hash?.hash ?? "",
    ignoresSecrets: false,
  });
}

/** Fails if the recording has text that this preview lacks. RECORD_PREVIEWS=1 records it again. */
export function checkRecording(name: string, preview: PulumiRunOutput): void {
  if (process.env["RECORD_PREVIEWS"] === "1") writeRecording(name, preview);
  const outdated = outdatedLines(readRecording(name), preview);
  if (outdated.length === 0) return;
  throw new Error(
    `the recording ${name} is outdated; record it again with RECORD_PREVIEWS=1. It has:\n` +
      `${outdated.join("\n")}\n\nThe preview has:\n${commentOf(preview)}`,
  );
}

/** Lines that depend on the processor, on store paths, or on the size of the lab's cluster. */
const VARYING = /^(commit |Resources: |### Warnings)|`kvm: /;

/** The lines in the recording's comment that the comment of the preview does not have. */
export function outdatedLines(recording: PulumiRunOutput, preview: PulumiRunOutput): string[] {
  // A failed preview ends at any point, so its table of machines varies.
  const end = recording.exitCode === 0 ? "### Details" : "### Machines";
  const [head = ""] = commentOf(recording).split(end);
  const current = new Set(commentOf(preview).split("\n").map(wordsOf));
  return head.split("\n").filter((line) => !VARYING.test(line) && !current.has(wordsOf(line)));
}

/**
 * Sorted, because the engine reports resources in any order. Without positions in the site, and
 * without the count of warnings, which depends on the state of the lab.
 */
function wordsOf(line: string): string {
  return line
    .replace(/\.yaml:\d+:\d+/, "")
    .replace(/, needs attention .*/, "")
    .split(/[ ,]+/)
    .sort()
    .join(" ");
}
