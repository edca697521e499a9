/**
 * `node pass.js SITE_FILE DIRECTORY RESULT_FILE [ERROR]`: one evaluation as `validate` runs it,
 * which must fail with ERROR if that is given. Each pass is a process of its own, so that it
 * remembers only what is in the cache.
 */
import { rejects } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { evaluateSite } from "../../../src/evaluation/evaluate";
import { runDirectly, type RunShell } from "../../../src/evaluation/nix";
import { errorText } from "../../../src/contract/errors";
import { say } from "../../support/progress";
import { parseSiteWithWarnings } from "../../../src/site/load";
import type { Pass } from "./figures";
import { usageOf } from "./usage";

async function main([file = "", directory = "", result = "", error = ""]: string[]): Promise<void> {
  const { model } = parseSiteWithWarnings(readFileSync(file, "utf8"), file);
  let evaluations = 0;
  const run: RunShell = (command, environment) => {
    evaluations += 1;
    return runDirectly(command, environment);
  };
  const report = { progress: () => undefined, note: say };
  const used = await usageOf(() => {
    const output = evaluateSite(model, directory, run, runDirectly, report);
    return error === "" ? output : rejects(output, (found) => errorText(found).includes(error));
  });
  writeFileSync(result, JSON.stringify({ ...used, evaluations } satisfies Pass));
}

main(process.argv.slice(2)).catch((error: unknown) => {
  say(errorText(error));
  process.exitCode = 1;
});
