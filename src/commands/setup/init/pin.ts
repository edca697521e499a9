/** Where this package came from, and how a repository gets exactly this version again. */
import { readFileSync, readdirSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { pack } from "tar-stream";
import { z } from "zod";
import { listNixFolders } from "../../../base/packageFiles";
import { readJson } from "../../../base/files";
import { outputOf } from "../../../base/process";

export interface GitPin {
  /** Without `git+`, and without a password. */
  url: string;
  rev: string;
}

export interface GeneratedFile {
  content: string | Buffer;
  isExecutable?: boolean;
}

/** By path in the repository. */
export type RepoFiles = Map<string, GeneratedFile>;

const NAME = "pulumi-microvm";

const isInstalled = (root: string): boolean => basename(dirname(root)) === "node_modules";

/** The commit from which npm or npx installed this package. Undefined for other sources. */
export function installedGitPin(root: string): GitPin | undefined {
  if (!isInstalled(root)) return undefined;
  const project = dirname(dirname(root));
  const lock = z.object({
    packages: z.record(z.string(), z.object({ resolved: z.string().optional() })),
  });
  const resolved = ["node_modules/.package-lock.json", "package-lock.json"]
    .map((file) => lock.safeParse(readJson(join(project, file))).data)
    .map((one) => one?.packages[`node_modules/${basename(root)}`]?.resolved)
    .find((one) => one !== undefined);
  return parseGitPin(resolved ?? "", ownDependencySpec(project) ?? "");
}

/** Parses `resolved` of a lock file. `asked`: the dependency, as npm records SSH for forges. */
export function parseGitPin(resolved: string, asked: string): GitPin | undefined {
  const [, location, rev] = /^(?:git\+|(?=git:))(.+)#([0-9a-f]{40,64})$/.exec(resolved) ?? [];
  if (location === undefined || rev === undefined) return undefined;
  const url = new URL(location.replace(/^(ssh:\/\/[^/:]+):(?!\d+\/)\/?/, "$1/"));
  const isForge = ["github.com", "gitlab.com", "bitbucket.org"].includes(url.host);
  if (isForge && !/^(git\+ssh:|git@)/.test(asked)) {
    return { url: `https://${url.host}${url.pathname}`, rev };
  }
  url.password = "";
  // A token can stand in the place of the user.
  if (url.protocol.startsWith("http")) url.username = "";
  return { url: url.href, rev };
}

/** How the package.json of `project` depends on this package. */
export function ownDependencySpec(project: string): string | undefined {
  const manifest = z.object({ dependencies: z.record(z.string(), z.string()) });
  return manifest.safeParse(readJson(join(project, "package.json"))).data?.dependencies[NAME];
}

export function readFilesBelow(directory: string, below = ""): RepoFiles {
  const files: RepoFiles = new Map();
  for (const name of readdirSync(join(directory, below)).sort()) {
    if (name === "node_modules") continue;
    const path = join(below, name);
    const status = statSync(join(directory, path));
    if (status.isDirectory()) {
      for (const [inner, file] of readFilesBelow(directory, path)) files.set(inner, file);
      continue;
    }
    files.set(path, {
      content: readFileSync(join(directory, path)),
      isExecutable: (status.mode & 0o100) !== 0,
    });
  }
  return files;
}

/** What Nix reads of this package. */
export function ownFlakeFiles(root: string): RepoFiles {
  return new Map([
    ["flake.nix", { content: readFileSync(join(root, "flake.nix")) }],
    ...listNixFolders(root).flatMap((folder) => [...readFilesBelow(root, folder)]),
  ]);
}

/** Packs this package. `npm pack` would build an installed one again, which lacks its sources. */
export async function packSelf(root: string, scratch: string): Promise<Buffer> {
  if (!isInstalled(root)) {
    // The script `prepack` writes the type declarations, which a checkout may lack.
    const options = ["--ignore-scripts=false", "--silent", "--pack-destination", scratch];
    const name = (await outputOf("npm", ["pack", ...options], { cwd: root }))
      .trim()
      .split("\n")
      .pop();
    return readFileSync(join(scratch, name ?? ""));
  }
  const archive = pack();
  for (const [path, { content, isExecutable = false }] of readFilesBelow(root)) {
    const mode = isExecutable ? 0o755 : 0o644;
    archive.entry({ name: `package/${path}`, mode, mtime: new Date(0) }, content);
  }
  archive.finalize();
  return gzipSync(await buffer(archive));
}
