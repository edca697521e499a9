/** How previews and `status` show new claims and released volumes. */
import { asRead } from "../../../../../src/base/reading";
import { renderFullPlanReport } from "../../../../../src/commands/plan/report/comment";
import { tabulateStack } from "../../../../../src/commands/status/findings/observedStack";
import { formatPlanSummary } from "../../../../../src/commands/plan/report/text";
import { makeStdioTerminal } from "../../../../../src/commands/terminal/terminal";
import type { ReleasedVolume } from "../../../../../src/pvcs/commands/releasedVolumes";
import type { ResourceStatus } from "../../../../../src/commands/stack/stackObserver";
import { END, build, refresh, step, urnOf } from "../eventLog";
import { appsWith, statusOf } from "../../status/statusOf";

const TYPE = "VolumeRetention";
const terminal = { ...makeStdioTerminal(), paint: (_: string, text: string): string => text };
const RUN = { stack: "prod", commit: "", jobUrl: "", command: "", hash: "", ignoresSecrets: false };

test("a new claim is a line of the preview, but no drift and no other plan", () => {
  const oldOutputs = { uncovered: [], ephemeral: [] };
  const found = { uncovered: ["shop/data"], ephemeral: ["1"] };
  const { model, hash } = build([
    refresh(TYPE, "volumes", { oldOutputs, newOutputs: found }),
    step(TYPE, "volumes", { oldOutputs: found, diff: { uncovered: "output" } }),
    END,
  ]);
  expect(model.drift).toEqual([]);
  expect(hash).toEqual(build([END]).hash);
  for (const text of [formatPlanSummary(model, RUN, terminal), renderFullPlanReport(model, RUN)]) {
    expect(text).toMatch(/the next up retains: `?shop\/data/);
    expect(text).not.toMatch(/drift/i);
  }
});

test("a new backup of the Git repository is no other plan, and shows no digest", () => {
  const change = { old: { files: "4f1c" }, new: { files: "9d2e" } };
  const saved = step("SiteBackup", "repository", { ...change, diff: { files: "input" } });
  const { model, hash } = build([saved, END]);
  expect(hash).toEqual(build([END]).hash);
  expect(renderFullPlanReport(model, RUN)).toContain("SiteBackup");
  expect(renderFullPlanReport(model, RUN)).not.toContain("9d2e");
});

test("the removal of the key says that the volumes stay", () => {
  const { model } = build([step(TYPE, "volumes", { op: "delete", new: null }), END]);
  expect(model.deletions).toMatchObject([{ losesData: false }]);
  expect(formatPlanSummary(model, RUN, terminal)).toContain("retained volumes stay");
});

describe("status", () => {
  const statusWith = (condition: ResourceStatus["condition"]) => {
    const names = { urn: urnOf(TYPE, "volumes"), type: `microvm:index:${TYPE}`, id: "production" };
    const resource = { ...names, inputs: {}, outputs: {} };
    const found = { observed: {}, condition, paths: ["uncovered"], reason: "", warnings: [] };
    return statusOf(tabulateStack({ hosts: [], resources: [{ resource, ...found }] }));
  };
  const ago = (hours: number): string => new Date(Date.now() - hours * 3_600_000).toISOString();

  test("has no finding for a new claim, but for volumes that it cannot read", () => {
    expect([statusWith("drifted").isFine, statusWith("unread").isFine]).toEqual([true, false]);
  });

  test("lists each released volume, the commands, and what is not covered", () => {
    const volume: ReleasedVolume = {
      name: "pvc-1",
      claim: "shop/data",
      size: "10Gi",
      created: ago(72),
      since: ago(3),
      state: "released",
    };
    const released = [volume, { ...volume, name: "pvc-2", state: "reserved" } as const];
    const volumes = { released, uncovered: ["a/new"] };
    const { text } = statusOf({ volumes: asRead(volumes) });
    expect(text).toMatch(/^RELEASED VOLUME +FORMER PVC +SIZE +AGE/m);
    expect(text).toMatch(/^pvc-1 +shop\/data +10Gi +3 days +3 hours ago\npvc-2 .* reserved /m);
    expect(text).toMatch(/reattach VOLUME\n.*purge VOLUME\n.*a\/new\n/);

    const directory = { volume: "pvc-1", path: "", vm: "kw1", node: "kw1", isEmpty: false };
    const measured = { ...appsWith(), releasedDirectories: [{ ...directory, sizeKiB: 3072 }] };
    expect(statusOf({ volumes: asRead(volumes), apps: measured }).text).toContain(
      "\nThey take 3MiB on kw1.\nNot measured: pvc-2\n",
    );

    const apps = appsWith({ lostVolumes: ["pvc-1", "pvc-2"] });
    const lost = statusOf({ volumes: asRead(volumes), apps }).text;
    expect(lost).toMatch(/no worker has.*newer volumes:\n {2}pvc-1 {2}shop\/data\n/);
    expect(lost).toMatch(/Only the old disk.*recovery.md#get-the-files\n.*purge/);
    expect(lost).not.toContain("reattach");
  });
});
