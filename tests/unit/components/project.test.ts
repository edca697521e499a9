/** Where the program looks for the site file, from the user's project and not from this package. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import * as settings from "@pulumi/pulumi/runtime/settings";
import { evaluateSite } from "../../../src/evaluation/evaluate";
import { siteArgs } from "../../../components/program";
import { loadSite, projectDirectory } from "../../../components/project/project";
import { NOTICES_FILE_ENV } from "../../../src/contract/notices";
import { confirmationOfPlan } from "../../../src/commands/plan/confirmation";
import { writeLossConfirmation } from "../../../src/commands/pulumi/confirmation";
import { documented } from "../../troubleshooting";

jest.mock("../../../src/evaluation/evaluate");

const SITE = "flake: ..\nhypervisors: {}\nvms: {}\n";
const MOCKS = { newResource: () => ({ id: "x", state: {} }), call: () => ({}) };
const directory = process.cwd();
let root: string;

function write(path: string, text = ""): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

/** Configuration of stack `dev`. */
function configure(config: Record<string, string>): void {
  pulumi.runtime.setAllConfig(config);
}

/** Older language hosts do not pass it. Then the SDK has a text that is not a path. */
const passed = jest.spyOn(settings, "getRootDirectory");

beforeEach(async () => {
  root = realpathSync(mkdtempSync(join(tmpdir(), "pulumi-microvm-project-")));
  write("Pulumi.yaml", "name: my-site\n");
  write("program/deep/index.js");
  process.chdir(join(root, "program", "deep"));
  await pulumi.runtime.setMocks(MOCKS, "my-site", "dev");
  passed.mockReturnValue("rootDirectory");
  configure({});
});
afterEach(() => {
  process.chdir(directory);
  rmSync(root, { recursive: true });
});

describe("the project's directory", () => {
  test("is what the language host passes", () => {
    passed.mockReturnValue("/srv/site");
    expect(projectDirectory()).toBe("/srv/site");
  });

  test("has no symbolic links, which would enter the state", () => {
    symlinkSync(root, join(root, "link"));
    passed.mockReturnValue(join(root, "link"));
    expect(projectDirectory()).toBe(root);
  });

  test("is otherwise the nearest parent with a Pulumi.yaml", () => {
    expect(projectDirectory()).toBe(root);
    write("program/Pulumi.yml");
    expect(projectDirectory()).toBe(join(root, "program"));
  });
});

describe("the site file", () => {
  test("is stacks/STACK.yaml of the project", () => {
    write("stacks/dev.yaml", SITE);
    expect(loadSite()).toMatchObject({ flake: root, vms: [] });
  });

  test("is `site` of the stack's configuration, relative to the project", () => {
    write("stacks/dev.yaml", SITE);
    write("sites/eu/dev.yaml", SITE);
    configure({ "my-site:site": "sites/eu/dev.yaml" });
    expect(loadSite()).toMatchObject({ flake: join(root, "sites") });
  });

  test("is refused with an example key, before anything is evaluated", async () => {
    const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q";
    write("stacks/dev.yaml", `${SITE}\nssh: { operatorKeys: [${key}] }\n`);
    await expect(siteArgs()).rejects.toThrow(/dev.yaml:\d+:\d+ ssh.operatorKeys.*an example key/);
    expect(evaluateSite).not.toHaveBeenCalled();
  });

  test("can be named by a program", () => {
    write("other/site.yaml", SITE);
    expect(loadSite("other/site.yaml")).toMatchObject({ flake: root });
  });

  test("has arguments for Site, and each file has its own directory for Nix", async () => {
    write("stacks/dev.yaml", SITE);
    write("sites/eu/dev.yaml", SITE);
    const built = { version: 1 as const, machines: {}, hypervisors: {}, warnings: [] };
    const evaluated = jest.mocked(evaluateSite).mockResolvedValue(built);
    expect(await siteArgs()).toMatchObject({ model: { flake: root }, built });
    const flake = join(root, "sites");
    expect(await siteArgs("sites/eu/dev.yaml")).toMatchObject({ model: { flake }, built });
    expect(evaluated.mock.calls.map(([, directory]) => directory)).toEqual([
      join(root, ".site", "dev"),
      join(root, ".site", "dev-sites-eu-dev.yaml"),
    ]);
  });

  test("is refused in an up if it has changed since the confirmed plan", async () => {
    const built = { version: 1 as const, machines: {}, hypervisors: {}, warnings: [] };
    jest.mocked(evaluateSite).mockResolvedValue(built);
    const runProgram = async (isPreview: boolean) => {
      await pulumi.runtime.setMocks(MOCKS, "my-site", "dev", isPreview);
      return siteArgs();
    };
    const notices = join(root, "notices");
    const environment = jest.replaceProperty(process, "env", {
      ...process.env,
      [NOTICES_FILE_ENV]: notices,
    });
    try {
      write("stacks/dev.yaml", SITE);
      await runProgram(true);
      const confirmation = confirmationOfPlan([], readFileSync(notices, "utf8"));
      Object.assign(process.env, writeLossConfirmation(root, confirmation));
      await runProgram(false);
      write("stacks/dev.yaml", `${SITE}onDestroy: erase\n`);
      await expect(runProgram(false)).rejects.toThrow("changed since the plan: the site file;");
    } finally {
      environment.restore();
    }
  });

  test("is missing: the error names the files of other stacks, and what to do", () => {
    write("stacks/prod.yaml", SITE);
    write("stacks/README.md");
    expect(() => loadSite()).toThrow(
      "stack dev has no site file: stacks/dev.yaml does not exist. stacks has prod.yaml. " +
        "Create it,",
    );
    expect(() => loadSite()).toThrow(documented("no site file"));
  });

  test("is missing, and there is no other: the error does not mention any", () => {
    expect(() => loadSite()).toThrow("stacks/dev.yaml does not exist. Create it, select");
  });

  test("has faults: the error is Pulumi's own, which is shown without a stack trace", () => {
    write("stacks/dev.yaml", "flake: [1]\n");
    const load = (): unknown => loadSite();
    expect(load).toThrow(pulumi.RunError);
    expect(load).toThrow(/stacks\/dev\.yaml:1:8 flake: /);
  });
});
