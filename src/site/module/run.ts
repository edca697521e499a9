/**
 * Runs a site in TypeScript, and returns its data. Each run has its own process. So it sees each
 * edit of a shared module, and the site's code cannot end a command or write into its output.
 */
import { dirname, resolve } from "node:path";
import { z } from "zod";
import { binModulePath } from "../../base/packageFiles";
import { printable } from "../../base/printable";
import { runProgramBlocking } from "../../base/process";
import type { BlockingResult } from "../../base/process";
import { nearestProject } from "../../base/project";
import { nodeErrorCode } from "../../contract/errors";
import type { FaultAndRemedy } from "../../contract/faults";
import { fromJson } from "../../contract/json";
import { SiteError } from "../parse/issues";
import type { LocatedIssue } from "../parse/issues";
import { LIMITS } from "../parse/limits";

const answerSchema = z.union([
  z.object({ json: z.string() }),
  z.object({
    path: z.array(z.union([z.string(), z.number()])),
    what: z.string(),
    remedy: z.string(),
  }),
]);
export type SiteModuleAnswer = z.infer<typeof answerSchema>;

export interface SiteModuleData {
  /** The default export. JSON is YAML, so the loader reads it like any site file. */
  json: string;
  /** What the module has printed. */
  warnings: LocatedIssue[];
}

/** What Pulumi gives only to a program. The site must be the same for the CLI. */
const PROGRAM_VARIABLES = /^PULUMI_(NODEJS_|CONFIG$|CONFIG_SECRET_KEYS$)/;

/** Marks the module's process. A site that loads itself would start processes without end. */
const IN_MODULE = "PULUMI_MICROVM_IN_SITE_MODULE";

/** Throws a SiteError with one issue if the module fails, or exports anything but plain data. */
export function runSiteModule(
  file: string,
  timeoutSeconds: number = LIMITS.moduleSeconds,
): SiteModuleData {
  if (process.env[IN_MODULE] !== undefined) {
    const what = "a site cannot load a site in TypeScript";
    const remedy = "import the other site's module, and do not import the program";
    throw new SiteError([{ file, path: [], code: "module", what, remedy }]);
  }
  const directory = dirname(resolve(file));
  const variables = Object.entries(process.env).filter(([name]) => !PROGRAM_VARIABLES.test(name));
  const args = [
    "--no-warnings",
    `--max-old-space-size=${LIMITS.moduleMemoryMiB}`,
    binModulePath("src/site/module/process"),
    resolve(file),
    String(LIMITS.bytes),
    String(LIMITS.depth),
  ];
  const result = runProgramBlocking(process.execPath, args, {
    cwd: nearestProject(directory) ?? directory,
    env: { ...Object.fromEntries(variables), [IN_MODULE]: "1" },
    timeoutMs: 1000 * timeoutSeconds,
    maxBytes: 4 * LIMITS.bytes,
  });
  const answer = fromJson(answerSchema, result.answer) ?? {
    path: [],
    ...explainMissingAnswer(result, timeoutSeconds),
  };
  if (!("json" in answer)) {
    throw new SiteError([{ file, code: "module", ...answer, what: printable(answer.what) }]);
  }
  if (result.printed.trim() === "") return { json: answer.json, warnings: [] };
  const what = `the module prints: ${printable(result.printed).trim()}`;
  const remedy = "remove that output when you no longer need it";
  return { json: answer.json, warnings: [{ file, path: [], code: "module", what, remedy }] };
}

function explainMissingAnswer(
  { error, code, signal, printed }: BlockingResult,
  timeoutSeconds: number,
): FaultAndRemedy {
  const remedy = "look for an endless loop";
  if (nodeErrorCode(error) === "ETIMEDOUT") {
    return { what: `the module still runs after ${timeoutSeconds} s`, remedy };
  }
  if (nodeErrorCode(error) === "ENOBUFS") return { what: "the module prints too much", remedy };
  if (printed.includes("heap out of memory")) {
    return { what: `the module needs more than ${LIMITS.moduleMemoryMiB} MiB of memory`, remedy };
  }
  if (error !== undefined || signal !== null) {
    const what = `the module's process has failed: ${error?.message ?? String(signal)}`;
    return { what, remedy: `repeat the command, or ${remedy}` };
  }
  const output = printed.trim() === "" ? "" : `, and prints: ${printed.trim()}`;
  return {
    what: `the module ends with exit code ${code} before it exports a site${output}`,
    remedy: "look for process.exit, or for a promise that never settles",
  };
}
