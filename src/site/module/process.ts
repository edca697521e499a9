/**
 * The process that runs a site's module for run.ts: `node process.js FILE BYTES DEPTH`. It writes
 * its answer to descriptor 3, because the module may print.
 */
import "../../base/compileCache";
import { mkdirSync, writeFileSync } from "node:fs";
import { createJiti } from "jiti";
import { cacheDirectory, pruneCache } from "../../base/cache";
import { errorText, unlessThrown } from "../../contract/errors";
import { isJsonMap } from "../../contract/json";
import { SiteModuleError, siteDataToJson } from "./data";
import { packagesForSite, refuseUnguardedSdk } from "./imports";
import { LINK_IMPORTS_GLOBAL, linkImportsPlugin, linkSiteImports } from "./linking";
import type { SiteModuleAnswer } from "./run";
import { RUN_CHECKS_GLOBAL, runDeferredSiteChecks, siteRunChecks } from "./runChecks";
import { strictSitePlugin } from "./strictness";
import { explainThrown } from "./thrown";

const ANSWER_DESCRIPTOR = 3;
/** TypeScript comes first, because `tsc` may have left an outdated `.js` file beside it. */
const ENDINGS = [".ts", ".tsx", ".mts", ".cts", ".js", ".mjs", ".cjs"];

/** The directory for compiled modules. jiti uses an entry only for the same source text. */
function prepareCache(): string {
  const directory = cacheDirectory("modules-3");
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  pruneCache(directory);
  return directory;
}

function createLoader(file: string): ReturnType<typeof createJiti> {
  try {
    return createJiti(file, {
      virtualModules: packagesForSite(file),
      extensions: ENDINGS,
      tsconfigPaths: true,
      interopDefault: true,
      fsCache: unlessThrown(prepareCache) ?? false,
      transformOptions: { babel: { plugins: [strictSitePlugin, linkImportsPlugin] } },
    });
  } catch (error) {
    const what = `its tsconfig.json cannot be read: ${errorText(error)}`;
    throw new SiteModuleError({ what, remedy: "correct that file, or run npm install" });
  }
}

async function importSite(file: string): Promise<unknown> {
  Reflect.set(globalThis, RUN_CHECKS_GLOBAL, siteRunChecks);
  Reflect.set(globalThis, LINK_IMPORTS_GLOBAL, linkSiteImports);
  const exported = await createLoader(file).import(file);
  runDeferredSiteChecks();
  const remedy = "write: export default defineSite({ ... })";
  if (!isJsonMap(exported) || !Object.hasOwn(exported, "default")) {
    throw new SiteModuleError({ what: "the module has no default export", remedy });
  }
  const site: unknown = await Promise.resolve(exported["default"]);
  // In place of null or undefined, jiti returns the module itself.
  if (isJsonMap(site) && !Object.hasOwn(site, "__esModule")) return site;
  const kind = typeof site === "function" ? "a function" : "not an object with keys";
  throw new SiteModuleError({ what: `the default export is ${kind}`, remedy });
}

/** Also ends the timers and connections that the module has left open. */
function finish(answer: SiteModuleAnswer): never {
  writeFileSync(ANSWER_DESCRIPTOR, JSON.stringify(answer));
  process.exit(0);
}

function fail(error: unknown): never {
  if (error instanceof SiteModuleError) finish({ ...error.fault, path: [...error.path] });
  finish({ ...explainThrown(error), path: [] });
}

const [file = "", bytes, depth] = process.argv.slice(2);
const limits = { bytes: Number(bytes), depth: Number(depth) };
process.on("uncaughtException", fail);
importSite(file)
  .then((site) => {
    const json = siteDataToJson(site, limits);
    refuseUnguardedSdk();
    finish({ json });
  })
  .catch(fail);
