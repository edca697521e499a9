/**
 * The provider plugins that the program uses: their official releases if they can be downloaded.
 * Otherwise, the lab has the stand-ins of lab/plugins. With PULUMI_MICROVM_LAB_OFFICIAL=1, it
 * builds the official plugin `kubernetes` from its Go module, which takes too long for CI.
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { shellQuoted } from "../../../src/base/shell";
import { makeOnce } from "../../support/cache";
import { attempt } from "../../support/command";
import { labEnvironment, pulumiHome } from "../stack/environment";
import { builtProgram } from "./goModule";
import { cacheDirectory, checkout } from "../paths";
import { say, step } from "../../support/progress";

const VERSIONS = { command: "1.2.1", kubernetes: "4.34.2" };
type Plugin = keyof typeof VERSIONS;

const DOWNLOAD_SECONDS = 90;
const A_DAY_MS = 24 * 3600 * 1000;
/** A file in a cached plugin's directory: the download failed. */
const ABSENT = "not-downloaded";

const directoryOf = (plugin: Plugin): string => `resource-${plugin}-v${VERSIONS[plugin]}`;

export async function ensurePlugins(): Promise<void> {
  for (const plugin of ["command", "kubernetes"] as const) {
    installPlugin(pulumiHome, plugin, await commandOf(plugin));
  }
}

async function commandOf(plugin: Plugin): Promise<string[]> {
  const release = await releaseOf(plugin);
  if (release !== undefined) return [release];
  const isBuilt = plugin === "kubernetes" && process.env["PULUMI_MICROVM_LAB_OFFICIAL"] === "1";
  return isBuilt ? [await builtKubernetesPlugin()] : standInOf(plugin);
}

/** The command that starts the lab's stand-in. */
export function standInOf(plugin: Plugin): string[] {
  return ["node", join(checkout, "bin", "dev", "lab", "plugins", plugin, "main.js")];
}

/** The module has the state of January 2026. It reports the version that the program requires. */
export function builtKubernetesPlugin(): Promise<string> {
  const variable = "github.com/pulumi/pulumi-kubernetes/provider/v4/pkg/version.Version";
  return builtProgram({
    module: "contract/kubernetes/official",
    package: ".",
    binary: "pulumi-resource-kubernetes",
    duration: "17 minutes of processor time",
    linked: { [variable]: `v${VERSIONS.kubernetes}` },
  });
}

/** The path of the released program. Undefined if its download has failed. */
async function releaseOf(plugin: Plugin): Promise<string | undefined> {
  const cached = join(cacheDirectory, "plugins", directoryOf(plugin));
  if (isOld(join(cached, ABSENT))) rmSync(cached, { recursive: true, force: true });
  await makeOnce(cached, (partial) =>
    step(`downloading the plugin ${plugin} ${VERSIONS[plugin]}`, () => download(plugin, partial)),
  );
  return existsSync(join(cached, ABSENT)) ? undefined : join(cached, `pulumi-resource-${plugin}`);
}

/** A failed download is retried after a day. */
function isOld(mark: string): boolean {
  const status = statSync(mark, { throwIfNoEntry: false });
  return status !== undefined && Date.now() - status.mtimeMs > A_DAY_MS;
}

/** Downloads into a separate Pulumi home, so that the lab never uses an unfinished download. */
async function download(plugin: Plugin, partial: string): Promise<void> {
  const home = `${partial}-home`;
  const answer = await attempt(
    ["pulumi", "plugin", "install", "resource", plugin, VERSIONS[plugin]],
    { env: { ...labEnvironment(), PULUMI_HOME: home }, timeoutSeconds: DOWNLOAD_SECONDS },
  );
  const downloaded = join(home, "plugins", directoryOf(plugin));
  if (answer.code === 0 && existsSync(downloaded)) {
    cpSync(downloaded, partial, { recursive: true });
  } else {
    say(`  the plugin ${plugin} cannot be downloaded: the lab uses its own`);
    mkdirSync(partial, { recursive: true });
    writeFileSync(join(partial, ABSENT), answer.stderr);
  }
  rmSync(home, { recursive: true, force: true });
}

/** Makes Pulumi start `command` as the plugin. It replaces that of another checkout. */
export function installPlugin(home: string, plugin: Plugin, command: readonly string[]): void {
  const directory = join(home, "plugins", directoryOf(plugin));
  const executable = join(directory, `pulumi-resource-${plugin}`);
  const script = `#!/bin/sh\nexec ${command.map(shellQuoted).join(" ")} "$@"\n`;
  mkdirSync(directory, { recursive: true });
  writeFileSync(`${executable}.new`, script, { mode: 0o755 });
  renameSync(`${executable}.new`, executable);
}
