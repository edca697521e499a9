/**
 * Makes the imports of jiti behave like those of Node, in two ways:
 * - An import waits for a module that another import has started. jiti takes each unfinished module
 *   for a circle, and returns its exports while they are still empty.
 * - An exported `let` is live. jiti keeps the first value that was read.
 *
 * jiti compiles each import to a call of `jitiImport`, which the plugin wraps. After an edit of the
 * plugin, rename the cache in process.ts.
 */
import { fileURLToPath } from "node:url";
import { types } from "node:util";
import type * as Babel from "@babel/core";
import { unlessThrown } from "../../contract/errors";

type Import = (source: string, options?: object) => Promise<object>;

/** The name under which a module finds `linkSiteImports`. */
export const LINK_IMPORTS_GLOBAL = "__linkSiteImports";

export const linkImportsPlugin = ({ template }: typeof Babel): Babel.PluginObj => ({
  visitor: {},
  // After the other plugins, which move the imports to the top.
  post({ ast }): void {
    const code = `jitiImport = ${LINK_IMPORTS_GLOBAL}(jitiImport, jitiESMResolve, __filename);`;
    ast.program.body.unshift(template.statement.ast(code));
  },
});

/** File -> its first import, which ends when the module has run. */
const firstImports = new Map<string, Promise<object>>();
/** The imports that have not ended. */
const waits = new Set<{ importer: string; file: string }>();

export function linkSiteImports(
  load: Import,
  resolve: (source: string) => string,
  importer: string,
): Import {
  return async (source, options) => {
    const file = unlessThrown(() => fileURLToPath(resolve(source)));
    if (file === undefined) return load(source, options);
    // In a circle, Node too goes on with the unfinished module.
    if (isWaitingFor(file, importer)) return withLiveExports(await load(source, options));
    const wait = { importer, file };
    waits.add(wait);
    try {
      const first = firstImports.get(file) ?? load(source, options);
      firstImports.set(file, first);
      return withLiveExports(await first);
    } finally {
      waits.delete(wait);
    }
  };
}

function isWaitingFor(start: string, goal: string): boolean {
  const reached = new Set([start]);
  for (const one of reached) {
    for (const { importer, file } of waits) if (importer === one) reached.add(file);
  }
  return reached.has(goal);
}

/** jiti's proxy remembers the values of properties, but not their descriptors. */
function withLiveExports(exports: object): object {
  if (!types.isProxy(exports)) return exports;
  return new Proxy(exports, {
    get(target, key): unknown {
      const own = key === "default" ? undefined : Reflect.getOwnPropertyDescriptor(target, key);
      if (own === undefined) return Reflect.get(target, key);
      return own.get ? own.get.call(target) : own.value;
    },
  });
}
