/** `validate` names outdated workflows, and `renew-workflows` renews them. */
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { sha256 } from "../../../../../src/base/hash";
import { checkout } from "../../../../../dev/lab/paths";
import { templateForStack } from "../../../../../src/commands/setup/init/repository";
import { outdatedWorkflowWarnings } from "../../../../../src/commands/setup/workflows/installed";
import { read } from "../../../../documents";
import { place, run, useStandIns } from "../../../cli/standIns";

const DESTROY = ".github/workflows/destroy.yml";
const RELEASED = `node_modules/pulumi-microvm/templates/site/${DESTROY}`;

let project: string;

useStandIns();
beforeEach(() => {
  project = mkdtempSync(place("project"));
  put("Pulumi.yaml", "name: site\n");
  put(RELEASED, oldDestroy());
});
afterEach(() => rmSync(project, { recursive: true }));

function put(path: string, text: string): void {
  mkdirSync(dirname(join(project, path)), { recursive: true });
  writeFileSync(join(project, path), text);
}

const get = (path: string): string => readFileSync(join(project, path), "utf8");
const template = (path: string): string => read(`templates/site/${path}`);
const renew = () => run("-C", project, "renew-workflows");
const oldDestroy = (): string =>
  template(DESTROY)
    .replace(/revision \d+/, "revision 0")
    .replace("destroy --confirm", "destroy --yes");

test("a change of a workflow needs a higher revision, and then its hash here", () => {
  const paths = globSync("templates/site/.git*/workflows/*", { cwd: checkout }).sort();
  expect(sha256(paths.map((path) => read(path)).join("")).slice(0, 12)).toBe("5886d3dfdf30");
});

test("a workflow is renewed with its stack and runner", async () => {
  const own = (text: string): string =>
    templateForStack(text, "1.10").content.replace("ubuntu-latest", "self-hosted");
  put(DESTROY, own(oldDestroy()));
  expect(await renew()).toMatchObject({ code: 0 });
  expect(get(DESTROY)).toBe(own(template(DESTROY)));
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
  put(DESTROY, oldDestroy().replace("destroy --yes", "destroy --parallel 2"));
  expect(await renew()).toMatchObject({ code: 5 });
  const merged = get(DESTROY);
  expect(merged).toMatch(/<{7} yours[^]*--parallel 2[^]*destroy --confirm[^]*>{7} template/);
  expect(outdatedWorkflowWarnings(project)).toEqual([expect.stringContaining("has conflicts")]);
  expect(await renew()).toMatchObject({ code: 5 });
  expect(get(DESTROY)).toBe(merged);
});

test("with a new package, each difference is a conflict, and no edit is lost", async () => {
  put(RELEASED, template(DESTROY));
  const edited = `${oldDestroy().replace(/.*install-nix-action.*\n/, "")}          MINE: a\n`;
  put(DESTROY, edited);
  expect(await renew()).toMatchObject({ code: 5 });
  const conflict = /^<{7} yours\n([^]*?)^={7}\n([^]*?)^>{7} template\n/gm;
  expect(get(DESTROY).replace(conflict, "$1")).toBe(edited);
  expect(get(DESTROY).replace(conflict, "$2")).toBe(template(DESTROY));
  expect(get(DESTROY).match(conflict)?.length).toBeGreaterThan(1);
});

test("a copy for another stack does not follow the common variable", async () => {
  const path = ".github/workflows/destroy-staging.yml";
  put(path, oldDestroy().replaceAll("vars.SITE_STACK || 'prod'", "'staging'"));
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
