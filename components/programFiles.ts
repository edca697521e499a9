/** Lists the files of the user's own code that this process has loaded. */
import type * as inspector from "node:inspector";
import { createRequire } from "node:module";
import { join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { types } from "node:util";
import { tryReadFile } from "../src/base/files";

const OUTSIDE = ["..", "node_modules"];

/** The CommonJS and ES modules in the project, relative to it. */
export function loadedProgramFiles(project: string): string[] {
  const isOwn = (file: string): boolean =>
    !relative(project, file)
      .split(sep)
      .some((part) => OUTSIDE.includes(part));
  const required = Object.keys(require.cache).filter(isOwn);
  const isComplete = required.length > 0 && required.every(isOnlyCommonJs);
  const files = isComplete ? required : [...required, ...loadedEsModules(project).filter(isOwn)];
  return [...new Set(files)].map((file) => relative(project, file));
}

/** Whether the file is no ES module, was not loaded by one, and loads none with `import()`. */
function isOnlyCommonJs(file: string): boolean {
  const loaded = require.cache[file];
  return (
    loaded !== undefined &&
    !types.isModuleNamespaceObject(loaded.exports) &&
    Object.values(require.cache).some((parent) => parent?.children.includes(loaded)) &&
    !/\bimport\s*\(/.test(tryReadFile(file) ?? "")
  );
}

/**
 * Node has no list of ES modules, but V8 reports each script to a debugger that attaches. The
 * session is inside this process, and opens no port. It takes time, because V8 hashes each script.
 */
function loadedEsModules(project: string): string[] {
  // Node can be built without this module, and a CommonJS program does not need it.
  const load: (id: string) => typeof inspector = createRequire(join(project, "package.json"));
  const { Session } = load("node:inspector");
  const session = new Session();
  const files: string[] = [];
  session.on("Debugger.scriptParsed", ({ params: { url, isModule } }) => {
    if (isModule === true && url.startsWith("file:")) files.push(fileURLToPath(url));
  });
  session.connect();
  // On the same thread, all reports arrive before this call returns.
  session.post("Debugger.enable");
  session.disconnect();
  return files;
}
