/** Which files and which site a pass evaluates, with each Nix and each spelling of `flake`. */
import { existsSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import os = require("node:os");
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { absoluteFlakeRef } from "../../src/site/flakePath";
import { soakTest } from "../selection";
import { run } from "./flakes";
import { imitate } from "./otherNix";
import type { OtherNix } from "./otherNix";
import { ALL, SiteRepository } from "./siteRepository";

let repository: SiteRepository;

beforeEach(() => {
  repository = new SiteRepository();
  repository.passInputs();
  jest.spyOn(pulumi.log, "warn").mockResolvedValue();
});
afterEach(() => {
  repository.at.remove();
  jest.restoreAllMocks();
  Reflect.deleteProperty(process.env, "PULUMI_MICROVM_EVALUATION");
});

/** An edit of one VM and of a document evaluates only that VM. */
async function expectNarrowKeys(): Promise<void> {
  repository.workersRead("./all.nix");
  repository.commit();
  await repository.pass();
  repository.addMemory("kw1");
  repository.write("README.md", "edited");
  expect(await repository.pass()).toMatchObject({ evaluated: ["kw1"], notes: [] });
}

test.each<OtherNix>(["Nix 2.35", "Determinate Nix", "Lix"])(
  "the cache works with an imitation of %s",
  async (name) => {
    imitate(name, repository.at);
    await expectNarrowKeys();
    await repository.checkedPass();
  },
);

soakTest("the cache works with TMPDIR and the flake behind a link, as on macOS", async () => {
  const link = join(repository.at.directory, "link");
  symlinkSync(".", link);
  jest.spyOn(os, "tmpdir").mockReturnValue(link);
  repository.model = { ...repository.model, flake: join(link, "repository") };
  await expectNarrowKeys();
});

soakTest.each(["path:..", "git+file:..", "git+file:..?ref=HEAD", "..?submodules=1"])(
  "the cache works with `flake: %s`",
  async (stated) => {
    const flake = absoluteFlakeRef(stated, join(repository.root, "stacks"));
    repository.model = { ...repository.model, flake };
    await expectNarrowKeys();
    await repository.checkedPass();
  },
);

describe("the plan follows a work tree that changes within one commit", () => {
  async function expectFollowed(change: () => void): Promise<void> {
    const { output } = await repository.checkedPass();
    change();
    expect((await repository.checkedPass()).output).not.toEqual(output);
  }

  test("by `git submodule update`", async () => {
    repository.addSubmodule();
    repository.workersRead("../shared");
    repository.commit();
    repository.git("-C", "shared", "checkout", "-q", "old");
    await expectFollowed(() => repository.git("submodule", "update"));
  });

  soakTest("by an edit that Git is told to overlook", async () => {
    repository.workersRead('"${inputs.self}/README.md"');
    repository.commit();
    repository.git("update-index", "--assume-unchanged", "README.md");
    await expectFollowed(() => writeFileSync(join(repository.root, "README.md"), "edited"));
  });
});

test("the time at which the site was written is in no system", async () => {
  repository.workersRead("assert inputs.site.lastModified == 1; 0");
  await repository.checkedPass();
  rmSync(repository.at.site, { recursive: true });
  expect((await repository.checkedPass()).processes).toBe(0);
});

test("two runs that share a directory each evaluate their own site", async () => {
  repository.workersRead('if machine.memoryMiB == 300 then throw "too small" else 0');
  const good = repository.model;
  repository.editVm("kw1", () => ({ memoryMiB: 300 }));
  const broken = repository.pass().then(() => "accepted", String);
  repository.model = good;
  await repository.checkedPass();
  expect(await broken).toContain("too small");
});

test("PULUMI_MICROVM_EVALUATION=plain evaluates the flake itself, and keeps nothing", async () => {
  process.env["PULUMI_MICROVM_EVALUATION"] = "off";
  await expect(repository.pass()).rejects.toThrow('is "off"; set it to plain, or unset it');
  process.env["PULUMI_MICROVM_EVALUATION"] = "plain";
  const watched = jest.fn(run);
  expect(await repository.pass(watched)).toMatchObject({
    evaluated: ALL,
    output: repository.plain(),
    notes: ["the cache of evaluations is off: PULUMI_MICROVM_EVALUATION is plain"],
  });
  expect(watched.mock.calls.map(([, given]) => given["MICROVM_FLAKE"])).toEqual([repository.root]);
  expect(existsSync(repository.at.cache)).toBe(false);
});
