/**
 * Leaves objects out of a release because the cluster lacks their kinds. A post-renderer removes
 * them, so the other objects are exactly those of the whole chart. A kind is `GROUP/VERSION/KIND`,
 * as in Helm's `.Capabilities.APIVersions`.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { binModulePath } from "../../base/packageFiles";
import { ProviderError } from "../../base/errors";

const PLUGIN = "leave-out";
const DESCRIPTION = "Without objects of these kinds: ";

export const versionedKind = ({ apiVersion, kind }: { apiVersion: string; kind: string }): string =>
  `${apiVersion}/${kind}`;

export const apiVersionOfKind = (kind: string): string => kind.slice(0, kind.lastIndexOf("/"));

export class MissingKindsError extends ProviderError {
  constructor(
    { reason, what, remedy }: ProviderError,
    readonly kinds: readonly string[],
  ) {
    super(reason, what, remedy);
  }
}

export function parseMissingKinds(complained: string): string[] {
  const found = complained.matchAll(/no matches for kind "(\w+)" in version "([\w./-]+)"/g);
  const kinds = [...found].map(([, kind = "", apiVersion = ""]) =>
    versionedKind({ apiVersion, kind }),
  );
  return [...new Set(kinds)];
}

/** Repeats a command of Helm without the kinds that it misses. Returns them with its result. */
export async function leavingOut<T>(
  attempt: (leftOut: readonly string[]) => Promise<T>,
  leftOut: readonly string[] = [],
): Promise<{ result: T; leftOut: readonly string[] }> {
  try {
    return { result: await attempt(leftOut), leftOut };
  } catch (error) {
    const missing = error instanceof MissingKindsError ? error.kinds : [];
    const more = missing.filter((kind) => !leftOut.includes(kind));
    if (more.length === 0) throw error;
    return leavingOut(attempt, [...leftOut, ...more].sort());
  }
}

/** The flags that leave these kinds out, and record them where `helm history` shows them. */
export const helmSkipKindsArgs = (kinds: readonly string[]): string[] =>
  kinds.length === 0
    ? []
    : [`--post-renderer=${PLUGIN}`, `--description=${DESCRIPTION}${kinds.join(" ")}`];

export const leftOutKinds = ({ description }: { description: string }): string[] =>
  description.startsWith(DESCRIPTION) ? description.slice(DESCRIPTION.length).split(" ") : [];

/** Writes the post-renderer into Helm's private directory. Returns the variables that it needs. */
export function writePostRenderer(plugins: string, kinds: readonly string[]): NodeJS.ProcessEnv {
  const command = { command: "${FILTER_NODE}", args: ["${FILTER_FILE}", ...kinds] };
  const manifest = {
    apiVersion: "v1",
    type: "postrenderer/v1",
    name: PLUGIN,
    version: "1.0.0",
    runtime: "subprocess",
    runtimeConfig: { platformCommand: [command] },
  };
  mkdirSync(join(plugins, PLUGIN));
  writeFileSync(join(plugins, PLUGIN, "plugin.yaml"), JSON.stringify(manifest));
  // Helm splits a command at its spaces before it expands variables.
  return {
    FILTER_NODE: process.execPath,
    FILTER_FILE: binModulePath("src/clients/helm/postRenderer"),
  };
}
