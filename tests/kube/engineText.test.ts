/** The real engine shows the program's messages as they are. No cluster is involved. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ensureEngine, pathWithEngine } from "../../dev/lab/install/engine";
import { checkout } from "../../dev/lab/paths";

const TEMPLATE = "<{% url 'stop' %}>";
const PROGRAM = `
const { log } = require("${checkout}/bin/components/sdk/pulumi");
const { errorWithoutStack } = require("${checkout}/bin/components/sdk/registration");
module.exports = async () => {
  await log.info("info ${TEMPLATE}");
  await log.warn("warning <{% without an end");
  throw errorWithoutStack("error ${TEMPLATE}");
};`;
const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-engine-"));

beforeAll(ensureEngine, 1_800_000);
afterAll(() => rmSync(directory, { recursive: true }));

function pulumi(...args: string[]): string {
  const env = {
    PATH: pathWithEngine(),
    PULUMI_HOME: join(directory, "home"),
    PULUMI_BACKEND_URL: `file://${directory}`,
    PULUMI_CONFIG_PASSPHRASE: "test",
    PULUMI_SKIP_UPDATE_CHECK: "true",
  };
  const { stdout, stderr } = spawnSync("pulumi", args, { cwd: directory, env, encoding: "utf8" });
  return stdout + stderr;
}

test("a text that looks like a colour directive neither is cut nor crashes the engine", () => {
  const runtime = "{ name: nodejs, options: { typescript: false } }";
  writeFileSync(join(directory, "Pulumi.yaml"), `{ name: text, runtime: ${runtime} }`);
  writeFileSync(join(directory, "package.json"), '{ "main": "index.js" }');
  writeFileSync(join(directory, "index.js"), PROGRAM);
  symlinkSync(join(checkout, "node_modules"), join(directory, "node_modules"));
  pulumi("stack", "init", "dev");
  const shown = pulumi("preview", "--color=always").replaceAll("\u200b", "");
  expect(shown).toContain(`info ${TEMPLATE}`);
  expect(shown).toContain("warning <{% without an end");
  expect(shown).toContain(`error ${TEMPLATE}`);
});
