/** A Git repository with a site and one app, and stand-ins for Pulumi and sops. */
import { execFileSync } from "node:child_process";
import { appendFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { copyCase } from "../../../../fixtures/gitops-cases/cases";
import { place, useStandIns } from "../../../cli/standIns";

export const S3 = "s3:https://s3.example.org/backups/";
export const SECRET = "a'b\"${c}: #d";
const SOPS = `#!/bin/sh
echo "$*" >'${place("sops-arguments")}'
cat /dev/stdin >'${place("sops-input")}'
echo 'apiVersion: v1
kind: Secret
metadata: { name: claim-backups }'
`;
export const SCHEDULE = "case/tree/claim-backups/prod/namespace/schedule.yaml";

export const read = (name: string): string => readFileSync(place(name), "utf8");
export const git = (...args: string[]): string =>
  execFileSync("git", args, { cwd: place("case"), env: process.env, encoding: "utf8" });
export function addApp(namespace: string, labels = {}): void {
  const objects = [
    { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace, labels } },
    { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "data", namespace } },
  ];
  const text = objects.map((one) => `---\n${JSON.stringify(one)}\n`).join("");
  appendFileSync(place("case/tree/prod/apps.yaml"), text);
}

let site: string;
export const siteFile = (): string => site;

/** For the top of a test file. */
export function useTreeWithApp(): void {
  useStandIns();
  beforeEach(() => {
    Object.assign(process.env, {
      BACKUP_ACCESS_KEY: "id",
      BACKUP_SECRET_KEY: SECRET,
      BACKUP_PING_URL: "",
    });
    writeFileSync(place("Pulumi.yaml"), "name: site\n");
    writeFileSync(place("sops"), SOPS, { mode: 0o755 });
    rmSync(place("case"), { recursive: true, force: true });
    site = copyCase({ name: "flux-instance-chart" }, place("case"));
    const config = { "site:site": { value: site }, "site:ageKey": { value: "key" } };
    writeFileSync(place("config"), JSON.stringify(config));
    rmSync(place("case/tree/prod/instance.yaml"));
    addApp("shop");
    git("init", "--quiet", "--initial-branch=main");
    git("config", "user.name", "test");
    git("config", "user.email", "test@example.org");
    git("add", ".");
    git("commit", "--quiet", "--message=first");
  });
}
