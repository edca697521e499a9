/** The regular expressions of the template's renovate.json. Renovate itself does not run here. */
import { parse } from "yaml";
import { z } from "zod";
import { GITEA_IMAGE_TAG } from "../../src/gitops/bootstrap/publicGitea";
import { TEMPLATE_SEEDS } from "../../src/commands/setup/init/gitops/template";
import { render } from "../../src/commands/setup/init/siteText";
import { read } from "../documents";

const manager = z.object({
  managerFilePatterns: z.array(z.string()),
  matchStrings: z.array(z.string()),
});
const { customManagers, packageRules } = z
  .object({ customManagers: z.array(manager), packageRules: z.array(z.unknown()) })
  .parse(JSON.parse(read("templates/site/renovate.json")));

/** The values of the named groups, for each match. */
function found(path: string, text = read(`templates/site/${path}`)): string[] {
  return customManagers
    .filter((one) => one.managerFilePatterns.some((it) => new RegExp(it.slice(1, -1)).test(path)))
    .flatMap(({ matchStrings }) => matchStrings)
    .flatMap((source) => [...text.matchAll(new RegExp(source, "g"))])
    .map(({ groups = {} }) => Object.values(groups).filter(Boolean).join(" "));
}

test("the chart of the template's site is its only match, also as init writes it", () => {
  const cilium = [expect.stringMatching(/^https:\/\/helm\.cilium\.io cilium 1\.\d+\.\d+$/)];
  expect(found("stacks/prod.yaml")).toEqual(cilium);
  const site = z.looseObject({}).parse(parse(read("templates/site/stacks/prod.yaml")));
  expect(found("stacks/dev.yml", render(site))).toEqual(cilium);
});

test.each([
  ['{ repository: "https://a.org/b", name: c, version: "1.2.3" }', "https://a.org/b c 1.2.3"],
  [
    "repository: https://a.org # ours\r\n  name: 'c'\r\n  # pinned\r\n  version: v1.2.3-rc.1\r\n",
    "https://a.org c v1.2.3-rc.1",
  ],
  ["{ repository: oci://a.org/b/, name: c, version: 1.2.3 }", "a.org/b c 1.2.3"],
])("a chart is found in %j", (text, expected) => {
  expect(found("stacks/prod.yaml", text)).toEqual([expected]);
});

test("a chart is found in a site in TypeScript", () => {
  const text = 'chart: {\n  repository: "https://a.org",\n  name: "c",\n  version: "1.2.3",\n}';
  expect(found("stacks/prod.ts", text)).toEqual(["https://a.org c 1.2.3"]);
});

test("the image of Gitea is found, as init writes it and as the template shows it", () => {
  const written = render({ gitops: { seeds: TEMPLATE_SEEDS } });
  for (const text of [written, read("templates/site/gitops/README.md")]) {
    expect(found("stacks/prod.yaml", text)).toContain(GITEA_IMAGE_TAG);
    const ofOther = text.replace("name: gitea", "name: other");
    expect(found("stacks/prod.yaml", ofOther)).not.toContain(GITEA_IMAGE_TAG);
  }
});

test("what a preview runs gets no branch until it is a week old", () => {
  expect(packageRules).toContainEqual(
    expect.objectContaining({
      matchManagers: ["npm", "github-actions"],
      minimumReleaseAge: "7 days",
      internalChecksFilter: "strict",
    }),
  );
});

test("the flake and the package have the same repository and tag", () => {
  expect(found("flake.nix")).toEqual([
    expect.stringMatching(/^https:\S+\/pulumi-microvm v[\d.]+$/),
  ]);
  expect(found("package.json")).toEqual(found("flake.nix"));
});

test("the commit and the file that init pins do not match", () => {
  expect(found("flake.nix", 'pulumi-microvm.url = "git+https://a.org/b?rev=0a1b";')).toEqual([]);
  expect(found("package.json", '"pulumi-microvm": "file:vendor/pulumi-microvm.tgz"')).toEqual([]);
});
