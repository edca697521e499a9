/** The Nix commands that the program runs. */
import { readFileSync } from "node:fs";
import { z } from "zod";
import { outputOf } from "../base/process";
import { withoutPulumiConfig } from "../base/programs";
import { plural } from "../contract/plural";
import { FLAKE_OUTPUT } from "./output";

/** What a command has printed. */
interface ShellOutput {
  stdout: string;
  stderr: string;
}

/** Runs a shell command on this machine. Rejects if it fails. */
export type RunShell = (
  command: string,
  environment: Record<string, string>,
) => Promise<ShellOutput>;

/** Runs a command without a plugin, so that a pass with a cached evaluation starts none. */
export const runDirectly: RunShell = async (command, environment) => {
  const env = { ...withoutPulumiConfig(process.env), ...environment };
  return { stdout: await outputOf("/bin/sh", ["-c", command], { env }), stderr: "" };
};

/** The flake and the site for Nix. They pass in the environment, so none is in a command. */
export interface NixFlakeRefs {
  flake: string;
  site: string;
  /** A file that Nix reads instead of flake.lock. */
  lock?: string;
  /** If `flake` is the recorder: the path of the user's flake.nix in its repository. */
  recordedFile?: string;
}

const NIX = 'nix --extra-experimental-features "nix-command flakes"';
const WITH_SITE =
  '--no-write-lock-file --override-input site "$MICROVM_SITE" ' +
  '${MICROVM_LOCK:+--reference-lock-file "$MICROVM_LOCK"}';

/** Asks Nix for the flake's revision and locked inputs, with the site overridden. Returns JSON. */
export async function readFlakeMetadata(run: RunShell, references: NixFlakeRefs): Promise<string> {
  const { stdout } = await run(
    `exec ${NIX} flake metadata --json ${WITH_SITE} "$MICROVM_FLAKE"`,
    environmentOf(references),
  );
  return stdout;
}

/** What Nix code can learn of Nix and its settings. Experimental features add builtins. */
export async function readNixTraits(run: RunShell): Promise<string> {
  const traits = "with builtins; [ nixVersion (attrNames builtins) ]";
  return (await run(`exec ${NIX} eval --expr '${traits}'`, {})).stdout.trim();
}

const prefetched = z.object({
  storePath: z.string(),
  hash: z.string(),
});

/**
 * Adds the files of a flake to the store, and returns their path and hash. `cache` replaces Nix's
 * cache directory, so that Nix cannot answer with files that it remembers.
 */
export async function prefetchFlake(
  run: RunShell,
  flake: string,
  cache?: string,
): Promise<z.infer<typeof prefetched>> {
  // Nix would download the global registry, also for a reference that needs none.
  const words = 'flake prefetch --json --option flake-registry ""';
  const { stdout } = await run(`exec ${NIX} ${words} "$MICROVM_FLAKE"`, {
    MICROVM_FLAKE: flake,
    ...(cache !== undefined && { XDG_CACHE_HOME: cache, NIX_CACHE_HOME: cache }),
  });
  return prefetched.parse(JSON.parse(stdout));
}

/** The store path of an input, from its entry `locked` of a flake.lock. */
export async function fetchLockedTree(run: RunShell, locked: object): Promise<string> {
  // Some wrappers of Nix reject `--expr`.
  const words = "eval --raw --option lazy-trees false --file -";
  const tree = `builtins.removeAttrs (${toNixExpression(locked)}) [ "dir" ]`;
  const environment = { MICROVM_EXPRESSION: `(builtins.fetchTree (${tree})).outPath` };
  const command = `printf %s "$MICROVM_EXPRESSION" | ${NIX} ${words}`;
  return (await run(command, environment)).stdout.trim();
}

/**
 * Reads the `nixConfig` of a flake.nix as a Nix expression. Nix applies only that of the top flake,
 * so a flake that calls the user's must repeat it.
 */
export async function readFlakeNixConfig(run: RunShell, file: string): Promise<string> {
  if (!readFileSync(file, "utf8").includes("nixConfig")) return "{ }";
  const apply = "flake: builtins.fromJSON (builtins.toJSON (flake.nixConfig or { }))";
  const command = `exec ${NIX} eval --file "$MICROVM_FILE" --apply '${apply}'`;
  return (await run(command, { MICROVM_FILE: file })).stdout;
}

/** Quotes a JSON value as a Nix expression, so that none of its text is taken for code. */
export const toNixExpression = (value: unknown): string =>
  `builtins.fromJSON "${JSON.stringify(value).replace(/["\\$]/g, "\\$&")}"`;

interface BatchOptions {
  /** A Nix function of the output, without comments. It is passed as one line. */
  apply: string;
  /** Files that receive the messages and the process ID of Nix. */
  log: string;
  pid: string;
  /** Garbage is first collected at this size, unless the user has set one. */
  heapMiB: number;
}

/**
 * Runs `nix eval`, which prints the JSON of `apply`. An error has the whole trace, which leads to
 * the user's module. The verbose messages tell which files Nix adds to the store. The recorder
 * needs fixed store paths, which the lazy trees of Determinate Nix lack.
 */
export function runNixEval(
  run: RunShell,
  references: NixFlakeRefs,
  { apply, log, pid, heapMiB }: BatchOptions,
): Promise<ShellOutput> {
  const options = references.recordedFile === undefined ? "" : "--option lazy-trees false";
  return run(
    `echo $$ >"$MICROVM_PID" && exec ${NIX} eval --json --show-trace ${WITH_SITE} ` +
      `${options} -vv --log-format internal-json ` +
      `"$MICROVM_FLAKE#${FLAKE_OUTPUT}" --apply "$MICROVM_APPLY" 2>"$MICROVM_LOG"`,
    {
      ...environmentOf(references),
      MICROVM_APPLY: apply.replace(/\n */g, " "),
      MICROVM_LOG: log,
      MICROVM_PID: pid,
      GC_INITIAL_HEAP_SIZE: process.env["GC_INITIAL_HEAP_SIZE"] ?? String(heapMiB * 1024 ** 2),
    },
  );
}

/** The variables from which the commands take their references, so that none needs quoting. */
function environmentOf({ flake, site, lock = "" }: NixFlakeRefs): Record<string, string> {
  return { MICROVM_FLAKE: flake, MICROVM_SITE: site, MICROVM_LOCK: lock };
}

/** Shortens Nix's message for a note: the first line of its innermost error. */
export const nixErrorSummary = (message: string): string =>
  message.split("error:").at(-1)?.trim().split("\n")[0] ?? "";

const FIRST_LINES = 60;
const LAST_LINES = 140;

/**
 * Nix's own message without the command before it. A long trace is cut in the middle, since the
 * error is at one end and the machine's name at the other; which one depends on Nix's version.
 */
export function trimNixError(message: string): string {
  const words = message.replace(/^.*?running "(?:[^"\\]|\\.)*":\n/s, "").trim();
  const lines = words.split("\n");
  const left = lines.length - FIRST_LINES - LAST_LINES;
  if (left <= 0) return words;
  const gap = `... ${plural(left, "line")} of the trace left out ...`;
  return [...lines.slice(0, FIRST_LINES), gap, ...lines.slice(-LAST_LINES)].join("\n");
}
