/**
 * The submodules of the commit that is pushed, at any depth. With `recurseSubmodules`, Flux clones
 * all of them from their URLs in .gitmodules, with the login of the GitRepository. It resolves a
 * relative URL against the URL of the parent (go-git, Submodule.Repository).
 */
import { existsSync } from "node:fs";
import { join, posix } from "node:path";
import { REPO_PATTERN } from "../contract/gitops";
import type { PushedSubmodule } from "../contract/resources/gitSeed";
import { shownPath } from "../base/project";
import { gitRunner } from "./repository";
import { runCommand } from "./tree/commands";
import { hasCommit, listCommit } from "./tree/gitFiles";

/** How Flux reads the repository. */
export interface FluxGiteaAccess {
  /** OWNER/NAME in Gitea. */
  repository: string;
  /** SERVICE.NAMESPACE of Gitea. */
  service: string;
  hasLogin: boolean;
}

export interface CheckedSubmodules {
  submodules: PushedSubmodule[];
  /** Why Flux could not read them, each with its remedy. */
  faults: string[];
  warnings: string[];
}

/** Path -> URL. */
async function urlsOf(checkout: string, commit: string): Promise<Map<string, string>> {
  const blob = ["--blob", `${commit}:.gitmodules`];
  // Git fails without the file.
  const listed = await gitRunner(checkout)("config", ...blob, "--null", "--list").catch(() => "");
  const entries = listed.split("\0").map((entry) => entry.split(/\n(.*)/s));
  const values = new Map(entries.map(([key = "", value = ""]) => [key, value]));
  const paths = [...values].filter(([key]) => key.endsWith(".path"));
  return new Map(paths.map(([key, path]) => [path, values.get(key.replace(/path$/, "url")) ?? ""]));
}

/**
 * Lists the submodules of a commit, and checks that each can be pushed and Flux can fetch it.
 * `used`: those that the tree needs.
 */
export async function readSubmodules(
  root: string,
  commit: string,
  reading: FluxGiteaAccess,
  used: readonly string[] = [],
): Promise<CheckedSubmodules> {
  const all: CheckedSubmodules = { submodules: [], faults: [], warnings: [] };
  const visit = async (parent: PushedSubmodule): Promise<void> => {
    const checkout = join(root, parent.path);
    const urls = await urlsOf(checkout, parent.commit);
    const file = shownPath(join(checkout, ".gitmodules"));
    for (const link of await listCommit(runCommand, checkout, parent.commit)) {
      if (!link.isSubmodule) continue;
      const url = urls.get(link.path);
      const path = join(parent.path, link.path);
      if (url === undefined) {
        const remedy = `add its path and its url to ${file}`;
        if (used.includes(path))
          all.faults.push(`Flux would skip the submodule ${path}: ${remedy}`);
        continue;
      }
      const { repository, fault, warning } = mapSubmoduleToGitea(url, parent.repository, reading);
      const edit = `set its url in ${file} to ../${nameIn(url)}.git`;
      if (fault !== undefined) all.faults.push(`the submodule ${path} ${fault}: ${edit}`);
      if (warning !== undefined) all.warnings.push(`the submodule ${path} ${warning}, ${edit}`);
      const submodule = { path, commit: link.id, repository };
      const lack = await lackOf(join(root, path), link.id);
      if (lack !== undefined) all.faults.push(`the submodule ${path} ${lack}`);
      else {
        all.submodules.push(submodule);
        await visit(submodule);
      }
    }
  };
  await visit({ path: "", commit, repository: reading.repository });
  return all;
}

/** Why the commit cannot be pushed from this checkout. */
async function lackOf(checkout: string, commit: string): Promise<string | undefined> {
  const git = gitRunner(checkout);
  if (!existsSync(join(checkout, ".git")) || !(await hasCommit(runCommand, checkout, commit))) {
    return "is not checked out: git submodule update --init --recursive";
  }
  const isShallow = (await git("rev-parse", "--is-shallow-repository")) === "true";
  return isShallow ? "is a shallow clone: git fetch --unshallow in it" : undefined;
}

/** The last part of a URL, as a name for Gitea. */
function nameIn(url: string): string {
  const last = /([^/:]+?)(\.git)?\/*$/.exec(url)?.[1] ?? "";
  return last.replace(/[^\w.-]/g, "-").replace(/^[._-]+/, "") || "submodule";
}

interface Place {
  /** OWNER/NAME in Gitea. */
  repository: string;
  fault?: string;
  warning?: string;
}

/** Where a submodule is pushed, and whether Flux finds it there. Pure. */
export function mapSubmoduleToGitea(
  url: string,
  parent: string,
  { service, hasLogin }: FluxGiteaAccess,
): Place {
  const beside = `${posix.dirname(parent)}/${nameIn(url)}`;
  const inGitea = (path: string): Place => {
    const repository = path.replace(/^\/|(\.git)?\/*$/g, "");
    if (REPO_PATTERN.test(repository)) return { repository };
    return { repository: beside, fault: "has a URL that is no OWNER/NAME in Gitea" };
  };
  if (/^\.\.?\//.test(url)) return inGitea(posix.join(`/${parent}.git`, url));
  if (!/^https?:\/\//.test(url) || !URL.canParse(url)) {
    return { repository: beside, fault: "has a URL that Flux cannot fetch over HTTP" };
  }
  const { hostname, pathname } = new URL(url);
  if (hostname.replace(/\.svc(\.cluster\.local\.?)?$/, "") === service) return inGitea(pathname);
  if (hasLogin) {
    return { repository: beside, fault: `would make Flux send Gitea's password to ${hostname}` };
  }
  const warning = `is fetched by Flux from ${hostname}. To use its copy in Gitea`;
  return { repository: beside, warning };
}
