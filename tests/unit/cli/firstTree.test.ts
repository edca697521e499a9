/** `validate` names the steps of the template's README that were left out. */
import { cpSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkout } from "../../../lab/paths";
import { copyCase } from "../../fixtures/gitops-cases/cases";
import { place, run, useStandIns } from "./standIns";

useStandIns();

let site: string;
const validate = () => run("-s", "prod", "validate", "--no-flake", "--site", site);
beforeEach(() => {
  writeFileSync(place("Pulumi.yaml"), "name: site\n");
  rmSync(place("case"), { recursive: true, force: true });
  site = copyCase({ name: "flux-instance-chart" }, place("case"));
  rmSync(place("case/tree/prod"), { recursive: true });
  mkdirSync(place("case/tree/prod"));
});

test("empty manifests of Flux are refused", async () => {
  expect((await validate()).code).toBe(0);
  writeFileSync(place("case/tree/flux.yaml"), "");
  const { failure } = await validate();
  expect(failure).toMatchObject({ exitCode: 5 });
  expect(String(failure)).toMatch(/flux.yaml is empty.* flux install --export/);
});

test("Gitea's password is named until it is set", async () => {
  expect((await validate()).out).toMatch(/warning: .* config set --secret giteaPassword/);
  writeFileSync(place("config"), JSON.stringify({ "site:giteaPassword": { value: "12345678" } }));
  expect((await validate()).out).not.toContain("giteaPassword");
});

test("the example key is named until it is replaced", async () => {
  const file = place("case/tree/.sops.yaml");
  cpSync(join(checkout, "templates/site/gitops/.sops.yaml"), file);
  expect((await validate()).out).toContain(`warning: ${file}:5 has the example key`);
  writeFileSync(file, `creation_rules: [{ age: age1${"x".repeat(58)} }]\n`);
  expect((await validate()).out).not.toContain("example key of the template");
});
