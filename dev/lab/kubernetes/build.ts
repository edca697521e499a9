/** Builds programs from Go modules, and reports the progress. */
import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { run } from "../../support/command";
import { goBuild, goEnvironment } from "../install/goModule";
import { step } from "../../support/progress";
import { moduleDirectory, type Source } from "./programs";

/** Builds the programs of a source into a new directory. */
export async function buildSource(source: Source, directory: string): Promise<void> {
  const { programs, packages, linked, tags, version, minutes } = source;
  if (packages.length === 0) throw new Error(`put ${programs.join(", ")} ${version} on PATH`);
  mkdirSync(directory, { recursive: true });
  const compiled = new Set<string>();
  const options = {
    linked,
    ...(tags === undefined ? {} : { tags }),
    onPackage: (name: string) => compiled.add(name),
  };
  await step(
    `building ${source.name} ${version} (takes ${minutes} minutes of processor time)`,
    async () => {
      for (const [index, name] of packages.entries()) {
        // The name of a package is not always the name of its program.
        const output = join(directory, programs[index] ?? name);
        await goBuild(moduleDirectory(source), name, output, options);
      }
      await copyAssets(source, directory);
    },
    () => `, ${compiled.size} packages compiled`,
  );
}

/** Copies files of modules, and makes the copies writable: the module cache is not. */
async function copyAssets(source: Source, directory: string): Promise<void> {
  for (const [place, asset] of Object.entries(source.assets ?? {})) {
    const target = join(directory, place);
    const module = await run(["go", "list", "-m", "-f", "{{.Dir}}", asset.module], {
      cwd: moduleDirectory(source),
      env: goEnvironment(),
    });
    mkdirSync(dirname(target), { recursive: true });
    await run(["cp", "-r", join(module.trim(), asset.directory), target]);
    await run(["chmod", "-R", "u+w", target]);
  }
}
