/** The setting that gives each stack its own repository for the backups of claims. */
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import type { SiteModel } from "../../../site/model";
import { loadStackSite } from "../../../site/stack";
import { copyCase } from "../../fixtures/gitops-cases/cases";
import { place, useStandIns } from "../cli/standIns";

useStandIns();

const backupPath = ({ gitOps }: SiteModel) => gitOps?.settings["CLAIM_BACKUP_PATH"];

test("another stack has its own repository, even with prod's site file", () => {
  writeFileSync(place("Pulumi.yaml"), "name: site\n");
  const file = copyCase({ name: "flux-instance-chart" }, place("case"));
  const load = (stack: string) => loadStackSite({ file, stack, project: place("") });
  expect(backupPath(load("prod").model)).toBeUndefined();

  mkdirSync(place("case/tree/claim-backups"));
  appendFileSync(file, "  settings: { CLAIM_BACKUP_PATH: site.prod }\n");
  expect(backupPath(load("prod").model)).toBe("site.prod");
  expect(backupPath(load("staging").model)).toBe("site.staging");

  const shared = readFileSync(file, "utf8")
    .replace("nic:", "shared: true, nic:")
    .replace(/, mac: ".*"/g, "");
  writeFileSync(file, `${shared}copies: { count: 2, addressStep: 30 }\n`);
  expect(load("dev").copies.map(backupPath)).toEqual(["site.dev-1", "site.dev-2"]);
});
