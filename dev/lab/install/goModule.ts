/** Programs that the lab builds from their Go modules, once for each version of their sources. */
import { mkdirSync } from "node:fs";
import { availableParallelism, totalmem } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { hashOf, hashOfFiles, makeOnce } from "../../support/cache";
import { CommandError, attempt, failure, isOnPath } from "../../support/command";
import type { CommandOptions, CommandResult } from "../../support/command";
import { cacheDirectory, labSource } from "../paths";
import { say, step } from "../../support/progress";

export interface GoProgram {
  /** Directory below lab/ with its go.mod and go.sum. */
  module: string;
  package: string;
  binary: string;
  /** For the message. */
  duration: string;
  linked?: BuildOptions["linked"];
}

/** The path of the program's binary. */
export async function builtProgram(program: GoProgram): Promise<string> {
  const { module, binary, duration, linked = {} } = program;
  const sources = join(labSource, module);
  const version = hashOf(hashOfFiles(sources), JSON.stringify(linked));
  const directory = join(cacheDirectory, module, `${binary}-${version}`);
  await makeOnce(directory, (partial) =>
    step(`building ${binary} from its Go module (takes ${duration})`, async () => {
      mkdirSync(partial, { recursive: true });
      await goBuild(sources, program.package, join(partial, binary), { linked });
    }),
  );
  return join(directory, binary);
}

export interface BuildOptions {
  /** String variables set at link time: PACKAGE.NAME -> value. */
  linked?: Readonly<Record<string, string>>;
  /** With build tags the program is built with C. */
  tags?: readonly string[];
  /** Gets the name of each package that is compiled. */
  onPackage?: (name: string) => void;
}

/**
 * The packages in which the programs spend their time. Only they are optimized. Most of the other
 * code never runs in the lab, such as the clients of clouds, and compiles faster without.
 */
const OPTIMIZED = [
  "std",
  "golang.org/x/...",
  "google.golang.org/protobuf/...",
  "google.golang.org/grpc/...",
  // JSON and YAML.
  "github.com/json-iterator/...",
  "github.com/modern-go/...",
  "github.com/segmentio/...",
  "go.yaml.in/...",
  "gopkg.in/...",
  "sigs.k8s.io/json/...",
  "sigs.k8s.io/yaml/...",
  // The path of a request through the API server.
  "sigs.k8s.io/structured-merge-diff/...",
  "go.etcd.io/...",
  "k8s.io/apimachinery/...",
  "k8s.io/apiserver/pkg/endpoints/...",
  "k8s.io/apiserver/pkg/storage/...",
  "k8s.io/kube-openapi/...",
  // The path of a resource through Pulumi's engine.
  "github.com/pulumi/pulumi/sdk/v3/go/common/...",
  "github.com/pulumi/pulumi/pkg/v3/engine/...",
  "github.com/pulumi/pulumi/pkg/v3/resource/...",
  // The path of a file through restic, which the benchmark measures.
  "github.com/restic/...",
  "github.com/klauspost/...",
  "github.com/minio/...",
  "github.com/cespare/...",
  "github.com/zeebo/...",
];

const optimize = (pattern: string): string => `-gcflags=${pattern}=-dwarf=false`;

/**
 * The flags of all builds. Go's cache depends on them. The linker drops debug data, so the compiler
 * need not make it. For each package, the last pattern that matches counts.
 */
export const COMPILER_FLAGS: readonly string[] = [
  "-trimpath",
  "-gcflags=all=-dwarf=false -N -l",
  ...OPTIMIZED.map(optimize),
  // Google's storage client then lacks 130 packages that it uses only in Google's cloud.
  "-tags=disable_grpc_modules",
];

/** The environment of `go`. A module can require a newer Go than the machine has. */
export const goEnvironment = (): NodeJS.ProcessEnv => ({ ...process.env, GOTOOLCHAIN: "auto" });

/**
 * Makes the compiler collect less garbage. Go runs one compiler for each processor, so each gets a
 * large heap only if the machine has twice that memory for it.
 */
const RARE_COLLECTIONS =
  totalmem() / availableParallelism() >= 3 * 2 ** 30
    ? { GOGC: "off", GOMEMLIMIT: "1536MiB" }
    : { GOGC: "400" };

/** Enough for a build in the background of a busy machine. */
const TIMEOUT_SECONDS = 4 * 3600;

/** Builds the package `name`, as the module in a directory sees it. */
export async function goBuild(
  module: string,
  name: string,
  output: string,
  options: BuildOptions = {},
): Promise<void> {
  if (!isOnPath("go")) {
    throw new Error(
      `cannot build ${output}: there is no Go on PATH. See https://go.dev/doc/install`,
    );
  }
  const { linked = {}, tags, onPackage } = options;
  const set = Object.entries(linked).map(([variable, text]) => ` -X ${variable}=${text}`);
  const flags = ["-v", ...COMPILER_FLAGS, "-buildvcs=false", "-ldflags", `-s -w${set.join("")}`];
  if (tags !== undefined) flags.push("-tags", tags.join(" "));
  const command = ["go", "build", ...flags, "-o", output, name];
  const result = await attemptGo(command, {
    cwd: module,
    env: {
      ...goEnvironment(),
      ...RARE_COLLECTIONS,
      CGO_ENABLED: tags === undefined ? "0" : "1",
    },
    timeoutSeconds: TIMEOUT_SECONDS,
    onStderr: (text) => {
      for (const line of text.split("\n")) if (/^[\w./-]+$/.test(line)) onPackage?.(line);
    },
  });
  if (result.code !== 0) throw new CommandError(failure(command, result));
}

const ATTEMPTS = 4;
const PAUSE_MS = 5_000;

/**
 * Go gives up at the first failed download, and a build needs hundreds. Such errors name a URL.
 * What was downloaded or compiled stays in Go's caches for the next attempt.
 */
export async function attemptGo(
  command: readonly string[],
  options: CommandOptions,
  pauseMs: number = PAUSE_MS,
): Promise<CommandResult> {
  for (let count = 1; ; count++) {
    const result = await attempt(command, options);
    const download = result.stderr.split("\n").find((line) => /https?:\/\//.test(line));
    if (result.code === 0 || download === undefined || count === ATTEMPTS) return result;
    say(`  a download failed, and Go tries again: ${download}`);
    await pause(pauseMs * count);
  }
}
