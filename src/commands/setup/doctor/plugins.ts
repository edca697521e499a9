/** The plugins that Pulumi would have to download, or would take in an older version. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parse } from "yaml";
import { z } from "zod";
import { findProgram } from "../../../base/programs";
import { findProjectFile } from "../../../base/project";
import { compareVersions } from "../../../base/version";
import { pulumiProjectCommand } from "../../../contract/commands";
import { unlessThrown } from "../../../contract/errors";
import type { SiteModel } from "../../../site/model";
import { tryPulumi } from "../../pulumi/runner";
import { localFinding, INSTALL_PULUMI_REMEDY } from "../../terminal/programs";
import type { DoctorFinding } from "../../terminal/programs";

interface Plugin {
  name: string;
  version: string;
}

const cached = z.array(z.object({ name: z.string(), kind: z.string(), version: z.unknown() }));
const project = z.object({
  plugins: z.object({ providers: z.array(z.object({ name: z.string() })) }),
});

/**
 * Reports missing and outdated plugins. Pulumi takes a plugin from Pulumi.yaml, from PATH, or in
 * the exact version from its cache.
 */
export async function checkPulumiPlugins(
  directory: string,
  model: Pick<SiteModel, "gitOps"> | undefined,
): Promise<DoctorFinding[]> {
  const listed = await tryPulumi({ directory }, ["plugin", "ls", "--json"]);
  const installed = cached.safeParse(dataOf(listed)).data;
  if (installed === undefined) {
    // A missing Pulumi has a finding of its own.
    if (findProgram("pulumi") === undefined) return [];
    const remedy = `Find the cause: ${pulumiProjectCommand("plugin ls")}`;
    return [localFinding("Pulumi's plugins cannot be listed", remedy)];
  }
  const own = pluginsOfProject(directory);
  const findingsOf = async (plugin: Plugin): Promise<DoctorFinding[]> => {
    const { name, version } = plugin;
    if (own.includes(name)) return [];
    const onPath = ambientPlugin(name);
    if (onPath !== undefined) return ambientFindings(plugin, onPath);
    const isCached = installed.some(
      (one) => one.kind === "resource" && one.name === name && one.version === version,
    );
    return isCached ? [] : [notInstalled(plugin)];
  };
  return (await Promise.all(needed(model?.gitOps).map(findingsOf))).flat();
}

/** Reports only outdated plugins on PATH. Pulumi's own error names a plugin that is missing. */
export async function checkPluginsOnPath(directory: string): Promise<DoctorFinding[]> {
  const findings = ["command", "kubernetes"].map(async (name) => {
    const file = ambientPlugin(name);
    if (file === undefined || pluginsOfProject(directory).includes(name)) return [];
    return ambientFindings(requiredPulumiPlugin(name), file);
  });
  return (await Promise.all(findings)).flat();
}

/** The names of the plugins whose path is in Pulumi.yaml. */
function pluginsOfProject(directory: string): string[] {
  const file = findProjectFile(directory);
  const settings = dataOf(file === undefined ? undefined : readFileSync(file, "utf8"));
  return project.safeParse(settings).data?.plugins.providers.map(({ name }) => name) ?? [];
}

/** The file on PATH that Pulumi prefers to its cache, whatever its version. */
function ambientPlugin(name: string): string | undefined {
  const isIgnored = /^(1|true)$/i.test(process.env["PULUMI_IGNORE_AMBIENT_PLUGINS"] ?? "");
  return isIgnored ? undefined : findProgram(`pulumi-resource-${name}`)?.file;
}

async function ambientFindings({ name, version }: Plugin, file: string): Promise<DoctorFinding[]> {
  // It loads gRPC, which a command seldom needs.
  const { readPluginVersion } = await import("./pluginVersion.js");
  const found = await readPluginVersion(file);
  if (found !== undefined && compareVersions(found, version) >= 0) return [];
  const fault = found === undefined ? "reports no version" : `is ${found}`;
  return [
    localFinding(
      `the Pulumi plugin ${name} on PATH ${fault}, and hides the required ${version}`,
      `Uninstall ${file}, or take it off PATH. Then run: ` +
        pulumiProjectCommand(`plugin install resource ${name} ${version}`),
    ),
  ];
}

/** The plugin in the version of its npm package, which is the one that the engine starts. */
export function requiredPulumiPlugin(name: string): Plugin {
  const manifest = readFileSync(require.resolve(`@pulumi/${name}/package.json`), "utf8");
  return { name, ...z.object({ version: z.string() }).parse(JSON.parse(manifest)) };
}

function needed(gitOps: SiteModel["gitOps"]): Plugin[] {
  // Only Gitea and Flux have objects that Pulumi owns.
  const hasObjects = gitOps?.seeds.some(({ name }) => name === "gitea") === true;
  return ["command", ...(hasObjects ? ["kubernetes"] : [])].map(requiredPulumiPlugin);
}

function notInstalled({ name, version }: Plugin): DoctorFinding {
  const platform = `${process.platform}-${process.arch === "x64" ? "amd64" : process.arch}`;
  const file = `pulumi-resource-${name}-v${version}-${platform}.tar.gz`;
  const words = `plugin install resource ${name} ${version}`;
  return localFinding(
    `the Pulumi plugin ${name} ${version} is not installed: a preview must download it, and ` +
      "fails without access",
    [
      `Run: ${pulumiProjectCommand(words)}`,
      "Without access, download this file on another machine, and copy it here:",
      `  https://github.com/pulumi/pulumi-${name}/releases/download/v${version}/${file}`,
      `Then run: ${pulumiProjectCommand(`${words} --file ${file}`)}`,
    ].join("\n  "),
  );
}

/** Reports a missing language host for Node, which some distributions package separately. */
export async function checkLanguageHost(directory: string): Promise<DoctorFinding[]> {
  const name = "pulumi-language-nodejs";
  // Pulumi looks on PATH, and beside its own file.
  const beside = dirname(findProgram("pulumi")?.file ?? join("/", name));
  if ((findProgram(name) ?? findProgram(name, beside)) !== undefined) return [];
  // The shim of a version manager hides the real directory.
  const about = await tryPulumi({ directory }, ["about", "--json"]);
  if (about?.includes(name) !== true) return [];
  return [localFinding(`Pulumi has no language host for Node (${name})`, INSTALL_PULUMI_REMEDY)];
}

/** JSON or YAML. Undefined if it is neither: other checks report a broken project. */
function dataOf(text: string | undefined): unknown {
  return unlessThrown((): unknown => parse(text ?? ""));
}
