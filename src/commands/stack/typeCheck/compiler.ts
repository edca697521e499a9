/** Runs the project's own `tsc` for a site. TypeScript 7 has no API for Node, but this program. */
import { existsSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { z } from "zod";
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { runProgram } from "../../../base/process";
import type { Finished } from "../../../base/process";
import { ancestorDirectories } from "../../../base/project";
import { fromJson } from "../../../contract/json";

const TIMEOUT_MS = 300_000;

/** They describe how site/module runs a site, whatever the project's own program needs. */
const AS_LOADED = {
  target: "esnext",
  module: "preserve",
  moduleResolution: "bundler",
  allowImportingTsExtensions: true,
  resolveJsonModule: true,
  verbatimModuleSyntax: false,
};

/** The compiler writes nothing. Null removes an option of the project. */
const ONLY_CHECK = {
  noEmit: true,
  skipLibCheck: true,
  rootDir: "/",
  composite: null,
  incremental: null,
  tsBuildInfoFile: null,
  outFile: null,
  declaration: null,
  declarationDir: null,
  declarationMap: null,
  emitDeclarationOnly: null,
};

const shownConfig = z.object({ files: z.array(z.string()) });

export const isDeclarationFile = (file: string): boolean => /\.d\.[cm]?ts$/.test(file);

/** The nearest `path` in a directory above the file. */
const findAbove = (file: string, path: string): string | undefined =>
  ancestorDirectories(dirname(file))
    .map((directory) => join(directory, path))
    .find((candidate) => existsSync(candidate));

export const findSiteCompiler = (file: string): string | undefined =>
  findAbove(file, "node_modules/typescript/bin/tsc");

/** Its output has the errors, with paths relative to `/`, and then each file that it has read. */
export async function runSiteCompiler(compiler: string, file: string): Promise<Finished> {
  const tsc = (...args: string[]): Promise<Finished> =>
    runProgram(process.execPath, [compiler, ...args], { cwd: "/", timeoutMs: TIMEOUT_MS });
  const base = findAbove(file, "tsconfig.json");
  const files = [file];
  if (base !== undefined) {
    // A declaration of the project can add properties to a type without being imported.
    const shown = fromJson(shownConfig, (await tsc("-p", base, "--showConfig")).stdout);
    const declarations = shown?.files.filter(isDeclarationFile) ?? [];
    files.push(...declarations.map((one) => resolve(dirname(base), one)));
  }
  const compilerOptions = {
    ...(base === undefined && { strict: true }),
    ...AS_LOADED,
    ...ONLY_CHECK,
    ...globalTypes(file),
  };
  return withPrivateDirectory((directory) => {
    const config = join(directory, "tsconfig.json");
    writeFileSync(config, JSON.stringify({ extends: base, compilerOptions, files, include: [] }));
    return tsc("-p", config, "--pretty", "false", "--listFiles");
  });
}

/** Without Node's types, those of a browser declare `console` and `URL`. */
function globalTypes(file: string): object {
  const node = findAbove(file, "node_modules/@types/node");
  if (node === undefined) return { lib: ["esnext", "dom"], types: [] };
  return { lib: ["esnext"], types: ["node"], typeRoots: [dirname(node)] };
}
