/**
 * The comments of real previews. The recordings come from the lab; UPDATE_COMMENTS=1 writes the
 * comments again, to be looked at before they are committed.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildPreview } from "../../../../src/commands/plan/build";
import { parseEngineEvents } from "../../../../src/commands/pulumi/events";
import type { PreviewResult } from "../../../../src/commands/plan/build";
import {
  RECORDINGS,
  commentOf,
  outdatedLines,
  readRecording,
  recordingNames,
} from "../../../previewRecordings";
import { logOf } from "./eventLog";

const FIRST_LINES = 25;

const previewOf = (name: string): PreviewResult => buildPreview(readRecording(name), "key");

test("there is a recording of each kind", () => {
  const kinds = ["blocked", "cluster", "dead", "drift", "flux", "memory", "packages", "removed"];
  expect(recordingNames()).toEqual(kinds);
});

test("a recording with text that the provider no longer writes is outdated", () => {
  const preview = readRecording("memory");
  const notices = preview.notices.replaceAll("the hardware changes", "other hardware");
  const outdated = outdatedLines({ ...preview, notices }, preview);
  expect(outdated).toEqual([expect.stringContaining("kw1"), expect.stringContaining("kw2")]);
  expect(outdatedLines(preview, preview)).toEqual([]);
});

describe.each(recordingNames())("%s", (name) => {
  test("the comment is the expected one", () => {
    const file = join(RECORDINGS, name, "comment.md");
    const text = commentOf(readRecording(name));
    if (process.env["UPDATE_COMMENTS"] === "1") writeFileSync(file, text);
    expect(existsSync(file)).toBe(true);
    expect(text).toBe(readFileSync(file, "utf8"));
  });

  test("the order of the engine's events does not matter", () => {
    const recording = readRecording(name);
    const reversed = parseEngineEvents(recording.events).reverse();
    const events = logOf(...reversed.map((event, sequence) => ({ ...event, sequence })));
    const notices = recording.notices.split("\n").reverse().join("\n");
    expect(buildPreview({ ...recording, events, notices }, "key")).toEqual(previewOf(name));
  });

  test(`deletions, restarts and blockers stand within the first ${FIRST_LINES} lines`, () => {
    const head = commentOf(readRecording(name)).split("\n").slice(0, FIRST_LINES).join("\n");
    const { model } = previewOf(name);
    for (const { resource } of model.problems) expect(head).toContain(resource);
    for (const { resource } of model.deletions) expect(head).toContain(resource);
    const restarts = model.machines.filter(({ effect }) => ["restart", "reboot"].includes(effect));
    for (const machine of restarts) expect(head).toContain(`\`${machine.name}\``);
    const { cluster } = model;
    expect(head).toContain(cluster?.interruption ?? "");
    const leaving = cluster?.steps.filter(({ action }) => action === "leave") ?? [];
    for (const name of leaving.flatMap(({ names }) => names)) expect(head).toContain(`\`${name}\``);
  });
});
