/** The product has no import circles, also of types, and no exported name twice. */
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { preProcessFile } from "typescript";

const ROOT = join(__dirname, "..", "..");
const FOLDERS = ["components", "src"];

function importsOf(file: string): string[] {
  return preProcessFile(readFileSync(join(ROOT, file), "utf8"), true, true)
    .importedFiles.filter(({ fileName }) => fileName.startsWith("."))
    .map(({ fileName }) => join(dirname(file), fileName.replace(/\.js$/, "")))
    .flatMap((path) => [`${path}.ts`, join(path, "index.ts")])
    .filter((path) => existsSync(join(ROOT, path)));
}

function circlesOf(files: readonly string[], imports: (file: string) => string[]): string[] {
  const done = new Set<string>();
  const visit = (file: string, path: readonly string[]): string[] => {
    if (path.includes(file)) return [[...path.slice(path.indexOf(file)), file].join(" -> ")];
    if (done.has(file)) return [];
    done.add(file);
    return imports(file).flatMap((next) => visit(next, [...path, file]));
  };
  return files.flatMap((file) => visit(file, []));
}

const filesIn = (folder: string): string[] =>
  readdirSync(join(ROOT, folder), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts"))
    .map((name) => join(folder, name));

test("the product has no import circles", () => {
  expect(circlesOf(FOLDERS.flatMap(filesIn), importsOf)).toEqual([]);
});

test("gitops/releases does not import the folders that build on it", () => {
  const imported = filesIn("src/gitops/releases").flatMap(importsOf);
  expect(imported.filter((file) => /^src\/gitops\/(?!releases\/|tree\/)/.test(file))).toEqual([]);
});

test("the check finds a circle that an import of a type closes", () => {
  const [wait, limit] = ["src/base/wait.ts", "src/base/limit.ts"];
  const imports = (file: string): string[] => (file === wait ? [limit] : importsOf(file));
  expect(circlesOf([wait], imports)).toEqual([`${wait} -> ${limit} -> ${wait}`]);
});

test("no two files export one name, except the contracts of resources", () => {
  const EXPORT = /^export (?:async |abstract )?(?:function|const|class|interface|type) (\w+)/gm;
  const files = new Map<string, Set<string>>();
  for (const file of FOLDERS.flatMap(filesIn)) {
    for (const [, name = ""] of readFileSync(join(ROOT, file), "utf8").matchAll(EXPORT)) {
      files.set(name, (files.get(name) ?? new Set<string>()).add(file));
    }
  }
  const repeated = [...files].filter(([, all]) => all.size > 1).map(([name]) => name);
  expect(repeated.sort()).toEqual(["Inputs", "State", "declaration", "inputs", "outputs"]);
});
