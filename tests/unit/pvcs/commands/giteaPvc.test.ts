/** Which PVC is that of our own Gitea. */
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { giteaPvcInSite } from "../../../../src/pvcs/site/giteaPvc";
import { giteaPvcInState } from "../../../../src/pvcs/commands/giteaPvc";

const RELEASES = join(__dirname, "../../../fixtures/releases");

test("a site names it by its namespace and its values", () => {
  const claimIn = (name: string, values: object) =>
    giteaPvcInSite({ gitOps: { seeds: [{ name, releases: [{ namespace: "git", values }] }] } });
  expect(claimIn("gitea", {})).toBe("git/gitea-shared-storage");
  expect(claimIn("gitea", { persistence: { claimName: "repos" } })).toBe("git/repos");
  expect(claimIn("openebs", {})).toBeUndefined();
  expect(giteaPvcInSite({})).toBeUndefined();
});

test("a state names it by the seed below our component, whatever another seed is called", () => {
  const inputs = { namespace: "git", values: '{"persistence":{"claimName":"repos"}}' };
  const claimBelow = (parent: string) => {
    const urn = `urn:pulumi:a::b::pulumi-microvm:components:${parent}$microvm:index:Seed::gitea`;
    return giteaPvcInState({ resources: [{ urn, inputs }] });
  };
  expect(claimBelow("GiteaServer")).toBe("git/repos");
  expect(claimBelow("OpenEbs")).toBeUndefined();
});

test.each(readdirSync(RELEASES).filter((name) => existsSync(join(RELEASES, name, "state.json"))))(
  "the state of the release %s names it",
  (release) => {
    const { deployment } = JSON.parse(readFileSync(join(RELEASES, release, "state.json"), "utf8"));
    expect(giteaPvcInState(deployment)).toBe("gitea/gitea-shared-storage");
  },
);
