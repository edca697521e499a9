/** Which systems an edit evaluates. Every result is compared with a plain evaluation. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { applyTemporaryNames } from "../../src/temporaryClusters/site/resolve";
import { byName, soakDescribe, soakTest } from "../selection";
import { run } from "./flakes";
import { ALL, SiteRepository } from "./siteRepository";

let repository: SiteRepository;
let warned: jest.SpiedFunction<typeof pulumi.log.warn>;

beforeEach(() => {
  repository = new SiteRepository();
  warned = jest.spyOn(pulumi.log, "warn").mockResolvedValue();
});
afterEach(() => {
  repository.at.remove();
  warned.mockRestore();
});

/** Outside a soak run, only the named rows. */
const some =
  (names: string[]) =>
  <T extends [string, ...unknown[]]>(rows: T[]): T[] =>
    byName(rows, ([name]) => name, names);

const WORKERS = ["kw1", "kw2"];
const evaluated = async (): Promise<string[]> => (await repository.checkedPass()).evaluated;
const processes = async (): Promise<number> => (await repository.pass()).processes;
const addMemory = (name: string): void => repository.addMemory(name);
const workersRead = (expression: string): void => repository.workersRead(expression);

describe("the template", () => {
  test("evaluates only the VM that was edited, committed or not", async () => {
    expect(await repository.checkedPass()).toMatchObject({ evaluated: ALL, notes: [] });
    addMemory("kw1");
    repository.write("stacks/prod.yaml", "edited");
    expect(await repository.checkedPass()).toMatchObject({ evaluated: ["kw1"], processes: 1 });
    expect(await processes()).toBe(0);
    repository.commit();
    expect(await processes()).toBe(0);
    addMemory("kc1");
    expect(await evaluated()).toEqual(["kc1"]);
  });

  test("evaluates nothing for labels, the GitOps tree and other files", async () => {
    await evaluated();
    repository.editVm("kw1", () => ({ labels: { disk: "ssd" } }));
    repository.write("gitops/apps/new.yaml", "kind: Namespace");
    repository.write("README.md", undefined);
    repository.write("modules/unused.nix", "{ }");
    expect((await repository.checkedPass()).processes).toBe(0);
  });

  soakTest(
    "evaluates a hypervisor for its part of hosts.json, and no VM for its card",
    async () => {
      await evaluated();
      const hypervisors = repository.model.hypervisors.map((one) => ({ ...one, nic: "eno9" }));
      repository.model = { ...repository.model, hypervisors };
      expect(await evaluated()).toEqual(["hv1"]);
      const { network } = repository.model;
      if (network === undefined) throw new Error("the site has no network");
      repository.model = {
        ...repository.model,
        network: { ...network, nameservers: ["192.0.2.9"] },
      };
      expect(await evaluated()).toEqual(["hv1"]);
    },
  );

  soakTest("evaluates a copy once, and its VM again for an edit of its own module", async () => {
    repository.replace("flake.nix", "hosts =", "machines.kw2 = ./kw2.nix; hosts =");
    repository.write("kw2.nix", "{ }");
    const { model } = repository;
    const take = (number: number): void => {
      const copy = { of: "dev", number };
      repository.model = applyTemporaryNames(copy, { ...model, copy });
      repository.write(`Pulumi.dev-${number}.yaml`, "config: {}");
    };
    for (const number of [2, 1]) {
      take(number);
      expect((await repository.pass()).evaluated).toContain(`dev-${number}-kw2`);
    }
    take(2);
    expect(await processes()).toBe(0);
    repository.write("kw2.nix", "{ facts.edited = 1; }");
    expect(await evaluated()).toEqual(["dev-2-kw2"]);
  });

  test("evaluates the systems that import an edited module", async () => {
    repository.replace("flake.nix", "hosts =", 'machines."kw2" = [ ./kw2.nix ]; hosts =');
    repository.write("kw2.nix", "{ }");
    await evaluated();
    for (const [file, systems] of Object.entries({
      "kw2.nix": ["kw2"],
      "modules/worker.nix": WORKERS,
      "hypervisors/hv1-hardware.nix": ["hv1"],
      "modules/all.nix": ALL,
    })) {
      repository.replace(file, /}\s*$/, `facts."${file}" = 1; }`);
      expect(await evaluated()).toEqual(systems);
    }
  });

  soakTest(
    "shows the warnings of cached systems, and drops those that no longer apply",
    async () => {
      repository.replace(
        "flake.nix",
        "hosts =",
        'machines.kw2 = { warnings = [ "old" ]; }; hosts =',
      );
      workersRead('builtins.trace "about ${machine.name}" 1');
      repository.passInputs();
      const shown = async (): Promise<string[]> => {
        warned.mockClear();
        await repository.pass();
        return warned.mock.calls.map(([text]) => text);
      };
      const first = await shown();
      expect(first).toEqual(["kw2: old", "about kw1", "about kw2"]);
      addMemory("kc1");
      expect(await shown()).toEqual(first);
      const { model } = repository;
      repository.model = { ...model, vms: model.vms.filter(({ name }) => name !== "kw2") };
      expect(await shown()).toEqual([
        expect.stringContaining("machines.kw2 is not used"),
        "about kw1",
      ]);
      repository.model = model;
      expect(await shown()).toEqual(first);
    },
  );

  soakTest(
    "names the VM of an error, with the user's own file, and keeps earlier ones",
    async () => {
      repository.passInputs();
      workersRead('if machine.name == "kw2" then throw "no such disk" else 1');
      const failure = String(await repository.pass().catch((error: unknown) => error));
      expect(failure).toMatch(/machines\.kw2: .*modules\/worker\.nix:3.*error: no such disk/s);
      expect(failure).not.toMatch(/machines\.kw1|trace: |evaluating file/);
      const { model } = repository;
      repository.model = { ...model, vms: model.vms.filter(({ name }) => name !== "kw2") };
      expect(await evaluated()).toEqual(["hv1"]);
    },
  );

  soakTest("works with a copy of this package in the repository", async () => {
    repository.vendor();
    expect(await repository.checkedPass()).toMatchObject({ evaluated: ALL, notes: [] });
    addMemory("kw1");
    repository.write("README.md", "edited");
    expect(await evaluated()).toEqual(["kw1"]);
    // An edit of the modules themselves is refused: ownModules.test.ts.
    repository.replace("vendor/pulumi-microvm/flake.nix", "outputs = _:", "outputs = inputs:");
    expect(await evaluated()).toEqual(ALL);
  });

  soakTest("works below the root of its repository", async () => {
    repository.at.remove();
    repository = new SiteRepository("nix");
    repository.passInputs();
    repository.write("../keys/motd", "one");
    workersRead("builtins.readFile ../../keys/motd");
    await evaluated();
    addMemory("kw1");
    expect(await evaluated()).toEqual(["kw1"]);
    repository.write("../keys/motd", "two");
    expect(await evaluated()).toEqual(expect.arrayContaining(WORKERS));
  });
});

test.each(
  some(["the site", "another system"])<[string, string]>([
    ["the site", 'builtins.readFile "${inputs.site}/site.json"'],
    ["another system", "systems.nixosConfigurations.kc1.config.microvm.mem"],
    ["another's output", "systems.pulumiMicrovm.machines.kc1.hardware"],
    ["another system through self", "inputs.self.nixosConfigurations.kc1.config.microvm.mem"],
  ]),
)("modules that read %s depend on the whole site", async (_, expression) => {
  repository.passInputs();
  workersRead(expression);
  const first = await repository.checkedPass();
  expect(first.notes).toEqual([expect.stringMatching(/^kw1 reads the input `site`/)]);
  repository.write("README.md", "edited");
  expect(await processes()).toBe(0);
  addMemory("kc1");
  const second = await repository.checkedPass();
  expect(second.output.machines["kw1"]).not.toEqual(first.output.machines["kw1"]);
  expect(second.notes).toEqual([expect.stringMatching(/^kw\d reads the input `site`/)]);
});

soakDescribe("the whole site is the key", () => {
  async function expectWholeSite(): Promise<void> {
    const note = /^the flake reads .* unchanged from a current mkSite/;
    expect((await repository.checkedPass()).notes).toEqual([expect.stringMatching(note)]);
    repository.write("README.md", "edited");
    expect(await processes()).toBe(0);
    addMemory("kw1");
    expect(await evaluated()).toEqual(ALL);
  }

  test("if the flake changes the output of mkSite", async () => {
    const changed =
      "pulumiMicrovm = systems.pulumiMicrovm // { machines = builtins.mapAttrs " +
      '(_: one: one // { hardware = "same"; }) systems.pulumiMicrovm.machines; };';
    repository.replace("flake.nix", /inherit \(systems\).*;/, changed);
    await expectWholeSite();
  });

  test("with a mkSite that does not know the seal", async () => {
    const file = "../input/nixos/lib/mkSite.nix";
    repository.replace(file, /added = .*;/, "added = { };");
    repository.lock();
    await expectWholeSite();
  });
});

test("an edit during the evaluation leaves no entry for the wrong content", async () => {
  repository.passInputs();
  workersRead('builtins.readFile "${inputs.self}/README.md"');
  const readme = join(repository.root, "README.md");
  writeFileSync(readme, "before");
  await repository.pass(async (command, environment) => {
    writeFileSync(readme, "meanwhile");
    return run(command, environment).finally(() => writeFileSync(readme, "before"));
  });
  expect(await evaluated()).toEqual([]);
});
