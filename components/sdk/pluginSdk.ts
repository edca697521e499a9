/**
 * Loads one file of a plugin's SDK, such as `@pulumi/kubernetes/provider`, without the index of
 * Pulumi's SDK. Each of these files imports that index, which is slow to load (pulumi.ts).
 *
 * The file runs unchanged, with a `require` of its own. That returns the parts of the SDK that the
 * program has, and loads the index only if the file uses another part. Node's module cache stays as
 * it is, so the imports of a user's program are not affected.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { compileFunction } from "node:vm";
import { invoke } from "@pulumi/pulumi/runtime/invoke";
import * as pulumi from "./pulumi";

const INDEX = "@pulumi/pulumi";
const RUNTIME_INDEX = "@pulumi/pulumi/runtime";

const runtime = lazyIndex(RUNTIME_INDEX, { invoke });
const INDEXES = new Map([
  [INDEX, lazyIndex(INDEX, { ...pulumi, runtime })],
  [RUNTIME_INDEX, runtime],
]);

const exportsByFile = new Map<string, object>();

/** A program that has imported the index gets the same classes as its own imports. */
export function loadPluginSdk<Module>(id: string): Module;
export function loadPluginSdk(id: string): unknown {
  const hasIndex = require.resolve(INDEX) in require.cache;
  return hasIndex ? pulumi.requireLazily(id) : exportsOf(require.resolve(id));
}

/** The exports of the module `id`, which is loaded at the first name that `parts` lacks. */
function lazyIndex(id: string, parts: object): object {
  const known = { ...parts, __esModule: true };
  return new Proxy(known, {
    get: (_, name): unknown =>
      Reflect.get(name in known ? known : pulumi.requireLazily<object>(id), name),
  });
}

/** Runs a generated CommonJS file once, and in the same way the files that it imports by path. */
function exportsOf(file: string): object {
  const known = exportsByFile.get(file);
  if (known !== undefined) return known;
  const exported = {};
  exportsByFile.set(file, exported);
  const usual = createRequire(file);
  const own = (id: string): unknown => {
    const isOfPackage = id.startsWith(".") && !id.endsWith(".json");
    return INDEXES.get(id) ?? (isOfPackage ? exportsOf(usual.resolve(id)) : usual(id));
  };
  const source = readFileSync(file, "utf8");
  const run = compileFunction(source, ["exports", "require"], { filename: file });
  Reflect.apply(run, exported, [exported, own]);
  return exported;
}
