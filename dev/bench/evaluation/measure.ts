/** Evaluations of a site with the real nixpkgs: cold, after edits, and by a plain `nix eval`. */
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "../../support/command";
import { directoriesOf, type Inputs } from "../../lab/contract/nixos/real";
import { ensureNix } from "../../lab/install/nix";
import { step } from "../../support/progress";
import { encodeNixPath } from "../../../src/site/flakePath";
import { USAGE, type Options } from "../options";
import { passCommand } from "./command";
import { pass, type Flakes, type Measured, type Pass } from "./figures";
import { asInput, currentModules } from "./inputs";
import { Repository, SITE_FILE } from "./repository";
import { EDITED, sampleOf, withKey } from "./site";
import { usageOf, type Usage } from "./usage";
import { addHabits, moduleOf } from "./usual";

const TIMEOUT_SECONDS = 3600;
const GUEST_MODULE = join("modules", "guest.nix");
const TYPO = "services.opnessh";

export async function measureEvaluation({ sizes: [systems], inputs }: Options): Promise<Flakes> {
  if (systems === undefined || inputs === undefined) throw new Error(USAGE);
  await ensureNix();
  const scratch = mkdtempSync(join(tmpdir(), "pulumi-microvm-bench-"));
  try {
    return await measureIn(scratch, systems, inputs);
  } finally {
    // The directories of a Nix store are read-only.
    await run(["find", scratch, "-type", "d", "-exec", "chmod", "u+w", "{}", "+"]);
    await run(["rm", "-rf", scratch]);
  }
}

async function measureIn(scratch: string, systems: number, inputs: Inputs): Promise<Flakes> {
  const { nixpkgs, microvm, k0s } = directoriesOf(inputs);
  const at = (name: string): string => join(scratch, "inputs", name);
  const urls = await step("committing the inputs", async () => ({
    nixpkgs: await asInput(nixpkgs, at("nixpkgs")),
    microvm: await asInput(microvm, at("microvm")),
    "k0s-nix": await asInput(k0s, at("k0s-nix")),
    "pulumi-microvm": await asInput(currentModules(join(scratch, "modules")), at("modules")),
  }));
  const machine = { systems, cores: availableParallelism() };
  const measure = async (name: keyof Flakes): Promise<Measured> => {
    const repository = new Repository(join(scratch, name));
    await step(`locking the ${name} flake`, async () => {
      await repository.create(systems, urls);
      if (name === "usual") await addHabits(repository, systems, at("further"));
    });
    return { ...machine, ...(await measureFlake(repository, join(scratch, name), systems)) };
  };
  return { usual: await measure("usual"), template: await measure("template") };
}

async function measureFlake(repository: Repository, scratch: string, systems: number) {
  const passOf = (title: string): Promise<Pass> => step(title, () => evaluate(repository, scratch));
  const edit = (key: string, value: unknown): void =>
    repository.edit(SITE_FILE, (text) => withKey(text, key, value));

  // First, so that it also pays for writing the derivations to the store.
  const cold = await passOf(`${systems} systems, cold`);
  const cached: Measured["cached"] = { noChange: await passOf("no change") };

  // Systems that use `self` have one result for a clean tree, and one for a dirty tree.
  edit("memory", "18GiB");
  const firstDirtyTree = await passOf("the first edit that is not committed");
  edit("memory", "20GiB");
  const editNotCommitted = await passOf("an edit, not committed");
  cached["secondPassInDirtyTree"] = await passOf("the second pass");
  edit("memory", "24GiB");
  await repository.commit();
  const editCommitted = await passOf("an edit, committed");
  const passes: Measured["passes"] = { cold, firstDirtyTree, editNotCommitted, editCommitted };
  if (existsSync(join(repository.directory, moduleOf(EDITED)))) {
    repository.edit(moduleOf(EDITED), (text) => text.replace("8080", "8081"));
    await repository.commit();
    passes["editOfOwnModule"] = await passOf("an edit of its own module");
  }
  const one = `.machines.${EDITED}`;
  const oneSystem = await step("plain, one system", () => plainEval(repository, one, []));

  edit("labels", { "example.org/rack": "a" });
  await repository.commit();
  cached["labels"] = await passOf("a label");
  repository.write("gitops/apps/shop.yaml", "{ apiVersion: v1, kind: Namespace }\n");
  await repository.commit();
  cached["gitopsTree"] = await passOf("a file of the GitOps tree");
  repository.write("NOTES.md", "Nix does not read this.\n");
  await repository.commit();
  cached["unreadFile"] = await passOf("a file that Nix does not read");
  await repository.commit();
  cached["emptyCommit"] = await passOf("an empty commit");

  const guests = repository.read(GUEST_MODULE);
  repository.write(GUEST_MODULE, `{ ${TYPO}.enable = true; }\n`);
  passes["typo"] = await step("a typo", () => evaluate(repository, scratch, TYPO));
  repository.write(GUEST_MODULE, guests);

  const plain = await measurePlain(repository, join(scratch, "plain"), systems);
  return { passes, cached, oneSystem, plain };
}

const siteOf = ({ directory }: Repository): string => join(directory, ".site", "prod");

/** Measures one pass. With `error`, it must fail with that text. */
async function evaluate(repository: Repository, scratch: string, error = ""): Promise<Pass> {
  const result = join(scratch, "pass.json");
  const command = passCommand(join(repository.directory, SITE_FILE), siteOf(repository), result);
  await run([...command, error], {
    env: repository.environment,
    timeoutSeconds: TIMEOUT_SECONDS,
  });
  return pass.parse(JSON.parse(readFileSync(result, "utf8")));
}

/** Systems that share no packages. Only a third of them, because all 30 would need 17 GiB. */
async function measurePlain(
  repository: Repository,
  modules: string,
  systems: number,
): Promise<Measured["plain"]> {
  writeFileSync(join(currentModules(modules), "nixos", "lib", "sharedPkgs.nix"), "_: { }\n");
  const sample = sampleOf(systems);
  const words = [
    "--override-input",
    "pulumi-microvm",
    `path:${encodeNixPath(modules)}`,
    "--apply",
    `all: [ ${sample.map((path) => `all.${path}`).join(" ")} ]`,
  ];
  const used = await step(`plain, ${sample.length} systems`, () =>
    plainEval(repository, "", words),
  );
  return { ...used, systems: sample.length };
}

function plainEval(repository: Repository, attribute: string, words: string[]): Promise<Usage> {
  const site = ["--override-input", "site", `path:${encodeNixPath(siteOf(repository))}`];
  const command = ["nix", "eval", "--json", "--show-trace", "--no-write-lock-file", ...site];
  return usageOf(() =>
    run([...command, `.#pulumiMicrovm${attribute}`, ...words], {
      cwd: repository.directory,
      env: repository.environment,
      timeoutSeconds: TIMEOUT_SECONDS,
    }),
  );
}
