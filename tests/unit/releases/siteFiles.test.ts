/** The site files of each release are valid, and work with the flake that users have pinned. */
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { flakeSiteMismatches, parseFlakeOutput } from "../../../src/evaluation/output";
import { loadSiteWithWarnings } from "../../../src/site/load";
import { renderSiteJson } from "../../../src/site/siteJson";
import { releasesWith } from "../../releases";
import { parseSite } from "../../siteFiles";

/** Has the paths that a recorded site names. */
const project = mkdtempSync(join(tmpdir(), "pulumi-microvm-release-"));
afterAll(() => rmSync(project, { recursive: true }));

/** The lab generates its tree, so no recording has it among the examples. */
function writeLabTree(directory: string): void {
  const flux = join(directory, "gitops", "clusters", "lab", "flux-system");
  mkdirSync(flux, { recursive: true });
  writeFileSync(join(flux, "gotk-components.yaml"), "");
}
writeLabTree(project);

const examples = releasesWith("examples").flatMap(([commit, recording]) => {
  const copy = join(project, commit);
  cpSync(recording.at("examples"), copy, { recursive: true });
  writeLabTree(join(copy, ".site"));
  return readdirSync(recording.at("examples"), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".yaml"))
    .map((name) => [commit, name, join(copy, name)]);
});

test.each(examples)("%s: %s is valid, and warns if it has no cluster", (_, __, file) => {
  const { model, warnings } = loadSiteWithWarnings(file);
  expect(model.vms.some(({ role }) => role !== undefined)).toBe(true);
  const isWarned = JSON.stringify(warnings).includes("the site has no cluster");
  expect(isWarned).toBe(model.cluster === undefined);
});

describe.each(releasesWith("site.yaml"))("the site of %s", (_, recording) => {
  const model = parseSite(recording.read("site.yaml"), join(project, "site.yaml"));

  test("gives its flake the same site.json, except for the units of today's defaults", () => {
    const withoutDefaults = (text: string): unknown =>
      JSON.parse(text, (key, value: unknown) =>
        ["version", "backup", "retainVolumes"].includes(key) ? undefined : value,
      );
    expect(withoutDefaults(renderSiteJson(model))).toEqual(
      withoutDefaults(recording.read("site.json")),
    );
  });

  test("is satisfied with the output of its flake", () => {
    const output = parseFlakeOutput(JSON.parse(recording.read("flake-output.json")));
    expect("fault" in output ? [output.fault] : flakeSiteMismatches(output, model)).toEqual([]);
  });
});
