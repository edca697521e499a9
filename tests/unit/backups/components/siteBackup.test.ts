/** Which directories the program names for the backup of the repository. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import * as settings from "@pulumi/pulumi/runtime/settings";
import { parseSite } from "../../../siteFiles";
import { AGE_KEY, SITE, inCluster } from "../../site/cluster/cases";
import { propertiesOf, registerSite, until } from "../../components/registrations";

const BUCKET = `  backup: { bucket: rest:https://nas.example.org/home, recipients: [${AGE_KEY}] }`;
const model = parseSite(inCluster(BUCKET)(SITE), "/x.yaml");
let home = "";

/** The inputs for the project ~/site in a repository of dotfiles, after this script there. */
async function inputsAfter(script: string, flake = join(home, "site")) {
  const layout = "git init -q; git init -q other; mkdir site nixos; cd site; echo >Pulumi.yaml";
  execFileSync("sh", ["-ec", `${layout}\n${script}`], { cwd: home, stdio: "pipe" });
  const { requests } = await registerSite({ ...model, flake });
  const find = () => requests.find((one) => one.getType().endsWith(":SiteBackup"));
  await until(() => find() !== undefined);
  return propertiesOf(find()?.getObject()?.toJavaScript());
}

beforeEach(() => {
  home = realpathSync(mkdtempSync(join(tmpdir(), "site-backup-")));
  jest.spyOn(settings, "getRootDirectory").mockReturnValue(join(home, "site"));
  pulumi.runtime.setAllConfig({ "pulumi-microvm:backupPassword": "hunter2" });
});
afterEach(() => {
  jest.restoreAllMocks();
  pulumi.runtime.setAllConfig({});
  rmSync(home, { recursive: true });
});

test("GUARD: it names the project, and not the repository around it", async () => {
  expect(await inputsAfter("echo 'secretsprovider: awskms://a' >Pulumi.lab.yaml")).toMatchObject({
    directories: [join(home, "site")],
    hasStackPassphrase: false,
  });
});

test.each([
  ["nixos", ["site", "nixos"]],
  ["other", ["site"]],
])("a flake in %s counts only in the project's repository", async (flake, expected) => {
  const { directories } = await inputsAfter("", `path:${join(home, flake)}?x=1`);
  expect(directories).toEqual(expected.map((one) => join(home, one)));
});

test("it finds the stack's settings in stackConfigDir", async () => {
  const script = `echo 'stackConfigDir: config' >Pulumi.yaml; mkdir config
    echo 'encryptionsalt: v1:a' >config/Pulumi.lab.yaml`;
  expect(await inputsAfter(script)).toMatchObject({
    settingsFile: join(home, "site/config/Pulumi.lab.yaml"),
    hasStackPassphrase: true,
  });
});
