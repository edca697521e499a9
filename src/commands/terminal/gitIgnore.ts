/** Keeps a file with secrets or with the data of an app out of the Git repository that it is in. */
import { appendFileSync, mkdirSync, realpathSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { gitOutput, runGit } from "../../base/git";
import { withoutPulumiConfig } from "../../base/programs";

/** Keeps GIT_DIR and GIT_WORK_TREE, because they decide what the user's `git add` would take. */
const asUser = (): { env: NodeJS.ProcessEnv } => ({ env: withoutPulumiConfig(process.env) });

/**
 * Makes Git ignore the file, and returns a note for the user. Undefined if Git ignores the file
 * already, or does not see it.
 */
export async function keepOutOfGit(path: string): Promise<string | undefined> {
  if (!(await canBeCommitted(path))) return undefined;
  const list = await exclude(path).catch(() => undefined);
  return list === undefined || (await canBeCommitted(path))
    ? `warning: Git does not ignore ${path}, which contains a secret. Add it to .gitignore. If ` +
        "Git tracks it, also remove it with `git rm --cached`."
    : `Git now ignores ${path}: see ${list}`;
}

/** Makes Git ignore a path, which need not exist yet. False if Git would still take it. */
export async function hideFromGit(path: string): Promise<boolean> {
  if (!(await canBeCommitted(path))) return true;
  await exclude(path);
  return !(await canBeCommitted(path));
}

/** Outside a repository, the exit code is 128. */
async function canBeCommitted(path: string): Promise<boolean> {
  const args = ["check-ignore", "--quiet", `./${basename(path)}`];
  const result = await runGit(dirname(path), args, asUser()).catch(() => undefined);
  return result?.code === 1;
}

/** Adds the file to the list of this checkout, and returns the path of that list. */
async function exclude(path: string): Promise<string> {
  const cwd = dirname(path);
  const args = ["rev-parse", "--git-path", "info/exclude", "--show-prefix"];
  const [relative = "", prefix = ""] = (await gitOutput(cwd, args, asUser())).split("\n");
  const list = resolve(realpathSync(cwd), relative);
  const pattern = `/${prefix}${basename(path)}`.replace(/[\\*?[ ]/g, "\\$&").replaceAll("\n", "?");
  mkdirSync(dirname(list), { recursive: true });
  appendFileSync(list, `\n${pattern}\n`);
  return list;
}
