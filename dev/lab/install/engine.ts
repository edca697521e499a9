/**
 * The Pulumi engine and its language host. Uses the programs on PATH, or the programs from the
 * official installer, or else builds them from their Go modules. The built host is older,
 * because later versions are not published as Go modules.
 */
import {
  copyFileSync,
  existsSync,
  linkSync,
  mkdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from "node:fs";
import { delimiter, join } from "node:path";
import { hashOf, makeOnce } from "../../support/cache";
import { isOnPath, run } from "../../support/command";
import { goBuild, goEnvironment } from "./goModule";
import { cacheDirectory, labSource } from "../paths";
import { RUN_VERSIONS, isOldestRun } from "../versions";
import { say, step } from "../../support/progress";

const VERSION = RUN_VERSIONS.pulumi;
const LANGUAGE_HOST_VERSION = "3.68.0";
const INSTALLER = "https://get.pulumi.com/";
const INSTALLER_TIMEOUT_MS = 15_000;
const ENGINE_MODULE = "github.com/pulumi/pulumi/pkg/v3";
const SDK_MODULE = "github.com/pulumi/pulumi/sdk/v3";
const VERSION_VARIABLE = `${SDK_MODULE}/go/common/version.Version`;

const modules = {
  cli: {
    version: VERSION,
    module: RUN_VERSIONS.module,
    package: `${ENGINE_MODULE}/cmd/pulumi`,
    binary: "pulumi",
    duration: "5 minutes on 2 cores",
  },
  "language-nodejs": {
    version: LANGUAGE_HOST_VERSION,
    module: "engine/language-nodejs",
    package: `${SDK_MODULE}/nodejs/cmd/pulumi-language-nodejs`,
    binary: "pulumi-language-nodejs",
    duration: "a minute",
  },
} as const;
type ModuleName = keyof typeof modules;

/**
 * Starts the language host with a flag for compiled JavaScript. This old host cannot detect that
 * itself, because it cannot read the engine's request. All projects of the lab are compiled.
 * Without the flag, each run would load the TypeScript compiler.
 */
const languageHost = (binary: string): string =>
  `#!/bin/sh\nexec '${binary}' -typescript=false "$@"\n`;

const moduleDirectory = (name: ModuleName): string => join(labSource, modules[name].module);

/** Its name depends on everything that it is built from. */
const builtDirectory = (name: ModuleName): string => {
  const sums = ["go.mod", "go.sum"].map((file) =>
    readFileSync(join(moduleDirectory(name), file), "utf8"),
  );
  if (name === "language-nodejs") sums.push(languageHost(""));
  return join(cacheDirectory, "engine", `${name}-${hashOf(modules[name].version, ...sums)}`);
};
const installedDirectory = join(cacheDirectory, "engine", `installer-${VERSION}`);

/** Both binaries in one directory: the engine warns about a language host elsewhere. */
const builtPair = (): string =>
  join(cacheDirectory, "engine", hashOf(builtDirectory("cli"), builtDirectory("language-nodejs")));

/** The engine on PATH can have any version. */
const isTakenFromPath = (program: string): boolean => !isOldestRun && isOnPath(program);

/** The directories of the parts of the engine that are not on PATH. */
function enginePath(): string[] {
  if (isTakenFromPath("pulumi") && isTakenFromPath("pulumi-language-nodejs")) return [];
  if (isTakenFromPath("pulumi")) return [builtDirectory("language-nodejs")].filter(existsSync);
  return [join(installedDirectory, "bin"), builtPair()].filter(existsSync);
}

const has = (program: string): boolean =>
  isTakenFromPath(program) ||
  enginePath().some((directory) => existsSync(join(directory, program)));

/** Whether there is an engine, or a way to install one. */
export async function engineIsPossible(): Promise<boolean> {
  return has("pulumi") || isOnPath("go") || (await installerScript()) !== undefined;
}

export const hasEngine = (): boolean => has("pulumi") && has("pulumi-language-nodejs");

export async function ensureEngine(): Promise<void> {
  if (has("pulumi") || (await install())) {
    if (!has("pulumi-language-nodejs")) await build("language-nodejs");
    return;
  }
  await build("cli");
  await build("language-nodejs");
  await makeOnce(builtPair(), (partial) => {
    mkdirSync(partial);
    for (const name of ["cli", "language-nodejs"] as const) {
      const { binary } = modules[name];
      linkSync(join(builtDirectory(name), binary), join(partial, binary));
    }
    return Promise.resolve();
  });
}

async function install(): Promise<boolean> {
  const script = await installerScript();
  if (script === undefined) {
    say(`  ${INSTALLER} is unreachable: building Pulumi ${VERSION} from its Go module`);
    return false;
  }
  try {
    await makeOnce(installedDirectory, (partial) =>
      step(`installing Pulumi ${VERSION} with its official installer`, () =>
        run(["sh", "-s", "--", "--version", VERSION, "--install-root", partial, "--no-edit-path"], {
          input: script,
          timeoutSeconds: 300,
        }).then(() => undefined),
      ),
    );
    return true;
  } catch (error) {
    say(`  the official installer failed: ${String(error)}`);
    if (isOnPath("go")) return false;
    throw error;
  }
}

async function installerScript(): Promise<string | undefined> {
  try {
    const answer = await fetch(INSTALLER, { signal: AbortSignal.timeout(INSTALLER_TIMEOUT_MS) });
    const text = await answer.text();
    return answer.ok && text.startsWith("#!") ? text : undefined;
  } catch {
    return undefined;
  }
}

async function build(name: ModuleName): Promise<void> {
  const { version, package: source, binary, duration } = modules[name];
  let compiled = 0;
  const options = { linked: { [VERSION_VARIABLE]: version }, onPackage: () => (compiled += 1) };
  await makeOnce(builtDirectory(name), (partial) =>
    step(
      `building ${binary} ${version} (takes ${duration})`,
      async () => {
        mkdirSync(partial, { recursive: true });
        await goBuild(moduleDirectory(name), source, join(partial, binary), options);
        if (name === "language-nodejs") wrapLanguageHost(partial);
      },
      () => `, ${compiled} packages compiled`,
    ),
  );
}

function wrapLanguageHost(partial: string): void {
  const { binary } = modules["language-nodejs"];
  renameSync(join(partial, binary), join(partial, `${binary}.real`));
  const real = join(builtDirectory("language-nodejs"), `${binary}.real`);
  writeFileSync(join(partial, binary), languageHost(real), { mode: 0o755 });
}

/** How many of the newest versions are tried. The module proxy can lack their dependencies. */
const NEWEST_CANDIDATES = 5;

/** The path of the newest engine that can be built from its Go module. */
export async function newestEngine(): Promise<string> {
  const listed = await run(["go", "list", "-m", "-versions", ENGINE_MODULE]);
  const versions = listed.split(/\s+/).filter((word) => /^v[\d.]+$/.test(word));
  for (const version of versions.toReversed().slice(0, NEWEST_CANDIDATES)) {
    try {
      const directory = join(cacheDirectory, "engine", `newest-${version}`);
      return join(await makeOnce(directory, (partial) => buildVersion(version, partial)), "pulumi");
    } catch (error) {
      say(`  Pulumi ${version} cannot be built: ${String(error)}`);
    }
  }
  throw new Error(`none of the last ${NEWEST_CANDIDATES} versions of Pulumi can be built`);
}

/** Starts from the lab's module, so that unchanged libraries are not compiled again. */
function buildVersion(version: string, directory: string): Promise<void> {
  const { package: source, binary, duration } = modules.cli;
  return step(`building ${binary} ${version} from its Go module (takes ${duration})`, async () => {
    mkdirSync(directory, { recursive: true });
    for (const file of ["go.mod", "go.sum"]) {
      copyFileSync(join(moduleDirectory("cli"), file), join(directory, file));
    }
    const required = [ENGINE_MODULE, SDK_MODULE].map((one) => `-require=${one}@${version}`);
    const options = { cwd: directory, env: goEnvironment(), timeoutSeconds: 900 };
    await run(["go", "mod", "edit", ...required], options);
    await run(["go", "list", "-mod=mod", "-deps", source], options);
    const linked = { [VERSION_VARIABLE]: version };
    await goBuild(directory, source, join(directory, binary), { linked });
  });
}

/** PATH with the engine first. */
export const pathWithEngine = (): string =>
  [...enginePath(), process.env["PATH"] ?? ""].join(delimiter);
