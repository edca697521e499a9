/** `validate` names outdated workflows, and `renew-workflows` renews them. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { sha256 } from "../../../../../base/hash";
import type { RepoFiles } from "../../../../../operations/setup/init/pin";
import { templateForStack } from "../../../../../operations/setup/init/repository";
import {
  outdatedWorkflowWarnings,
  workflowRevision,
} from "../../../../../operations/setup/workflows/installed";
import { readEarlierWorkflows } from "../../../../../operations/setup/workflows/merge";
import { read } from "../../../../documents";
import { place, run, useStandIns } from "../../../cli/standIns";

/** The hashes of the released workflows, the newest first. A new patch adds one. */
const RELEASED = ["0a1d17236f6a", "08a9aa43ef8f", "a45c8f618d18"];
const DESTROY = ".github/workflows/destroy.yml";

let releases: RepoFiles[];
let project: string;

useStandIns();
beforeAll(async () => (releases = await readEarlierWorkflows()));
beforeEach(() => {
  project = mkdtempSync(place("project"));
  put("Pulumi.yaml", "name: site\n");
});
afterEach(() => rmSync(project, { recursive: true }));

function put(path: string, text: string): void {
  mkdirSync(dirname(join(project, path)), { recursive: true });
  writeFileSync(join(project, path), text);
}

const get = (path: string): string => readFileSync(join(project, path), "utf8");
const template = (path: string): string => read(`templates/site/${path}`);
const renew = () => run("-C", project, "renew-workflows");
/** That of 0.9.0, which ignores `protect`. */
const oldDestroy = (): string => String(releases.at(-2)?.get(DESTROY)?.content);

test("the patches lead back to the released workflows, which have lower revisions", () => {
  const texts = releases.map((files) => [...files.values()].map(({ content }) => String(content)));
  expect(texts.map((all) => sha256(all.join("")).slice(0, 12))).toEqual(RELEASED);
  for (const [path, { content }] of releases[0]) {
    if (String(content) === template(path)) continue;
    expect(workflowRevision(String(content))).toBeLessThan(workflowRevision(template(path)));
  }
});

test.each(RELEASED)("the workflows %s are renewed with their stack and runner", async (hash) => {
  const files = releases[RELEASED.indexOf(hash)];
  const own = (text: string): string =>
    templateForStack(text, "1.10").content.replace("ubuntu-latest", "self-hosted");
  for (const [path, { content }] of files) put(path, own(String(content)));
  expect(await renew()).toMatchObject({ code: 0 });
  for (const path of files.keys()) expect(get(path)).toBe(own(template(path)));
  expect(await renew()).toMatchObject({ code: 0, out: "No workflow is outdated." });
});

test("validate warns until its command has run", async () => {
  put("site.yaml", read("templates/site/stacks/prod.yaml"));
  put(DESTROY, oldDestroy());
  const site = join(project, "site.yaml");
  const validate = () => run("-C", project, "validate", "--site", site, "--no-flake", "--no-tree");
  const before = await validate();
  expect(before).toMatchObject({ code: 0, failure: undefined });
  expect(before.out).toMatch(/destroy\.yml is outdated.* renew-workflows/);
  await renew();
  expect((await validate()).out).not.toContain("destroy.yml");
});

test.each<[string, (text: string) => string]>([
  ["a secret", (text) => `${text}          AWS_ACCESS_KEY_ID: \${{ secrets.KEY }}\n`],
  ["a removed step", (text) => text.replace(/.*install-nix-action.*\n/, "")],
  ["several labels", (text) => text.replace(/runs-on: .*/, "runs-on:\n      - a\n      - b")],
  ["the line ends of Windows", (text) => text.replaceAll("\n", "\r\n")],
])("an edit stays: %s", async (_, edit) => {
  put(DESTROY, edit(oldDestroy()));
  expect(await renew()).toMatchObject({ code: 0 });
  expect(get(DESTROY)).toBe(edit(template(DESTROY)));
});

test("a conflict keeps both sides, and is named until it is resolved", async () => {
  put(DESTROY, oldDestroy().replace("pulumi destroy", "pulumi destroy --parallel 2"));
  expect(await renew()).toMatchObject({ code: 5 });
  const merged = get(DESTROY);
  expect(merged).toMatch(/<{7} yours[^]*--parallel 2[^]*destroy --confirm[^]*>{7} template/);
  expect(outdatedWorkflowWarnings(project)).toEqual([expect.stringContaining("has conflicts")]);
  expect(await renew()).toMatchObject({ code: 5 });
  expect(get(DESTROY)).toBe(merged);
});

test("a copy for another stack does not follow the common variable", async () => {
  const path = ".github/workflows/destroy-staging.yml";
  put(path, oldDestroy().replaceAll(/\bprod\b/g, "staging"));
  await renew();
  expect(get(path)).toBe(template(DESTROY).replaceAll("vars.SITE_STACK || 'prod'", "'staging'"));
});

test("a workflow of the user is not ours, and one in the repository's root is found", () => {
  put(".git/HEAD", "");
  put(".github/workflows/preview.yml", "jobs:\n  preview:\n    steps: []\n");
  put(DESTROY, oldDestroy());
  expect(outdatedWorkflowWarnings(join(project, "site"))).toEqual([
    expect.stringContaining(`../${DESTROY} is outdated`),
  ]);
});
