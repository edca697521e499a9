/** Keeps the type errors of a site until a file changes that the compiler has read. */
import { readdirSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { z } from "zod";
import { cacheDirectory, pruneCache, readEntry, writeCacheEntry } from "../../../base/cache";
import { tryReadFile } from "../../../base/files";
import { sha256 } from "../../../base/hash";
import { ancestorDirectories } from "../../../base/project";
import { unlessThrown } from "../../../contract/errors";
import { isDeclarationFile, runSiteCompiler } from "./compiler";
import { parseCompilerOutput, siteTypeError } from "./output";
import type { SiteTypeError } from "./output";

const entrySchema = z.object({
  errors: z.array(siteTypeError),
  files: z.array(z.string()),
  stamp: z.string(),
});

/** Files that decide what the compiler reads, and that it does not list. */
const SETTINGS = /^(tsconfig\.json|package(-lock)?\.json|pnpm-lock\.yaml|yarn\.lock|.*\.d\.ts)$/;

/** The compiler does not list the file that would end this error. */
const MODULE_NOT_FOUND = 2307;

/** Those of the site and of all that it imports. Rejects if the compiler cannot check them. */
export async function listSiteTypeErrors(compiler: string, file: string): Promise<SiteTypeError[]> {
  const directory = cacheDirectory("types");
  const key = sha256(file);
  const settings = [__filename, compiler, ...listSettings(file)];
  const known = readEntry(directory, key, entrySchema);
  if (known && known.stamp === stampFiles([...settings, ...known.files])) return known.errors;

  const startMs = Date.now();
  const { errors, files } = parseCompilerOutput(await runSiteCompiler(compiler, file));
  const inputs = [...settings, ...files];
  const stamp = stampFiles(inputs);
  const isEditedMeanwhile = inputs.some((one) => changeTimeMs(one) > startMs + 1);
  if (isEditedMeanwhile || errors.some(({ code }) => code === MODULE_NOT_FOUND)) return errors;
  unlessThrown(() => {
    writeCacheEntry(directory, key, { errors, files, stamp });
    pruneCache(directory);
  });
  return errors;
}

function listSettings(file: string): Set<string> {
  const settings = new Set(
    ancestorDirectories(dirname(file)).flatMap((directory) =>
      (unlessThrown(() => readdirSync(directory)) ?? [])
        .filter((name) => SETTINGS.test(name))
        .map((name) => join(directory, name)),
    ),
  );
  const configs = new Set([...settings].filter((one) => one.endsWith("/tsconfig.json")));
  const [nearest] = configs;
  const declarations = nearest === undefined ? [] : listDeclarations(dirname(nearest));
  // The loop also visits what it adds.
  for (const config of configs) {
    const [bases = ""] =
      /"extends"\s*:\s*(?:\[[^\]]*|"[^"]*")/.exec(tryReadFile(config) ?? "") ?? [];
    for (const [, base = ""] of bases.matchAll(/"(\.[^"]*?)(?:\.json)?"/g)) {
      configs.add(resolve(dirname(config), `${base}.json`));
    }
  }
  return new Set([...settings, ...configs, ...declarations]);
}

/** A tsconfig.json includes a new one although no other file changes. */
function listDeclarations(directory: string): string[] {
  return (unlessThrown(() => readdirSync(directory, { withFileTypes: true })) ?? [])
    .filter(({ name }) => name !== "node_modules" && !name.startsWith("."))
    .flatMap((entry) => {
      const path = join(directory, entry.name);
      return entry.isDirectory() ? listDeclarations(path) : [path].filter(isDeclarationFile);
    });
}

/** Unlike the time of modification, no program can set this one back. */
const changeTimeMs = (file: string): number => unlessThrown(() => statSync(file).ctimeMs) ?? 0;

const stampFiles = (files: readonly string[]): string =>
  sha256(files.map((file) => `${file} ${changeTimeMs(file)}`).join("\n"));
