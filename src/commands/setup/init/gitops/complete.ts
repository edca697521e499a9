/** What follows the stack: Flux's manifests, the secrets, the commit. Each step can be repeated. */
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { isSeq, parseDocument } from "yaml";
import { gitOutput, runGit } from "../../../../base/git";
import { outputOf, runProgram } from "../../../../base/process";
import { isSiteModule } from "../../../../base/project";
import { EXAMPLE_AGE_KEY } from "../../../../../components/gitops/exampleKey";
import { pulumiCommand } from "../../../../contract/commands";
import { isEmptyYaml } from "../../../../gitops/tree/noObjects";
import { stackSecrets, setStackSecret } from "../../../pulumi/config";
import { CliError, EXIT, errorText } from "../../../terminal/errors";
import type { Terminal } from "../../../terminal/terminal";
import { readIfExists, readTemplateFile, writeAtomically } from "../repository";
import type { InitArgs } from "../request";
import { TREE, fluxManifestsPath } from "./prepare";
import type { GitOpsSetup } from "./prepare";
import { gitOpsFolders, gitOpsPaths } from "./tree";

export const RESUME_REMEDY = "Correct that, and run the same command with --gitops: it resumes.";

const SOPS = `${TREE}/.sops.yaml`;
const EXAMPLE_COMMENT = /^# Replace the key .*\r?\n/;

const manifestsOf = ({ shortStack }: InitArgs): string =>
  `${TREE}/${fluxManifestsPath(shortStack)}`;

function step(terminal: Terminal, name: string, work: () => Promise<void>): Promise<void> {
  return terminal.during(name, work).catch((error: unknown) => {
    const what = `the site is written, but not ready:\n  ${name} failed: ${errorText(error)}`;
    throw new CliError(what, EXIT.failed, RESUME_REMEDY);
  });
}

/** Writes Flux's manifests, and sets the secrets. */
export async function completeGitOpsSetup(
  terminal: Terminal,
  init: InitArgs,
  gitOps: GitOpsSetup,
): Promise<void> {
  const file = join(init.directory, manifestsOf(init));
  // A site that already had the tree may have an empty file.
  if (gitOps.manifests !== undefined && isEmptyYaml(readIfExists(file) ?? "")) {
    writeAtomically(file, gitOps.manifests, 0o666);
  }
  await step(terminal, "setting the secrets", () => setSecrets(init, gitOps));
}

/** `paths`: the other files of init. */
export const commitGitOpsSetup = (
  terminal: Terminal,
  init: InitArgs,
  paths: readonly string[],
): Promise<void> => step(terminal, "git commit", () => commit(init, manifestsOf(init), paths));

/** Existing secrets stay. */
async function setSecrets(init: InitArgs, gitOps: GitOpsSetup): Promise<void> {
  const { keyFile, testKeyFile } = gitOps;
  const { directory, root } = init;
  const secrets = await stackSecrets(init);
  if (!secrets.has("giteaPassword")) {
    await setStackSecret(init, "giteaPassword", randomBytes(24).toString("hex"));
  }

  const rules = readIfExists(join(directory, SOPS)) ?? readTemplateFile(root, SOPS);
  const stated = secrets.get("ageKey");
  if (gitOps.hasOwnApps) {
    const saved = await ensureKeyFile(keyFile, stated);
    addOwnRule(init, rules, await recipientOf(stated ?? saved));
    if (stated === undefined) await setStackSecret(init, "ageKey", saved);
    return;
  }
  if (testKeyFile !== undefined && stated === undefined) {
    await setStackSecret(init, "ageKey", await ensureKeyFile(testKeyFile));
  }
  const hasExample = rules.search(EXAMPLE_AGE_KEY) >= 0;
  // A key that tests can read must not open the secrets of the other stacks.
  const own = testKeyFile === undefined ? stated : undefined;
  const key = hasExample ? await ensureKeyFile(keyFile, own) : readIfExists(keyFile);
  const recipient = key === undefined ? undefined : await recipientOf(key);
  if (key === undefined || recipient === undefined || !(hasExample || rules.includes(recipient))) {
    if ((testKeyFile ?? stated) !== undefined) return;
    throw new Error(
      `${SOPS} has a key that is not in ${keyFile}. Give the stack its private key: ` +
        pulumiCommand("config set", "--secret ageKey <KEY_FILE"),
    );
  }
  if (hasExample) {
    const text = rules.replace(EXAMPLE_COMMENT, "").replace(EXAMPLE_AGE_KEY, recipient);
    writeAtomically(join(directory, SOPS), text, 0o666);
  }
  const [identity = key] = /^AGE-\S+/m.exec(key) ?? [];
  if (testKeyFile !== undefined || stated?.includes(identity) === true) return;
  // The earlier key stays, because it opens the backups of the cluster.
  await setStackSecret(init, "ageKey", stated === undefined ? key : `${stated}\n${key}`);
}

/** Lets sops encrypt the files in the stack's folders for its key. The first matching rule wins. */
function addOwnRule(init: InitArgs, rules: string, age: string): void {
  if (rules.includes(age)) return;
  const document = parseDocument(rules);
  const list = document.get("creation_rules");
  if (document.errors.length > 0 || !isSeq(list)) {
    throw new Error(`${SOPS} has no valid list creation_rules`);
  }
  const folders = gitOpsFolders(init).map(([folder]) => folder.replaceAll(".", "\\."));
  const rule = {
    path_regex: String.raw`^(${folders.join("|")})/.*\.sops\.yaml$`,
    encrypted_regex: "^(data|stringData)$",
    age,
  };
  list.items.unshift(document.createNode(rule));
  writeAtomically(join(init.directory, SOPS), document.toString({ lineWidth: 0 }), 0o666);
}

/** Returns the key in the file. A new file gets the stack's key, or else a new one. */
async function ensureKeyFile(file: string, ofStack?: string): Promise<string> {
  if (!existsSync(file)) {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    // age-keygen creates the file with mode 0600.
    if (ofStack === undefined) await outputOf("age-keygen", ["-o", file]);
    else writeAtomically(file, `${ofStack.trim()}\n`, 0o600);
  }
  return readFileSync(file, "utf8");
}

/** Of the first identity. The message of age-keygen may quote the key, so it is left out. */
async function recipientOf(key: string): Promise<string> {
  const { stdout } = await runProgram("age-keygen", ["-y"], { input: key });
  const recipient = /^age1\w+/.exec(stdout)?.[0];
  if (recipient !== undefined) return recipient;
  throw new Error("the secret ageKey, or else the project's file in ~/.config/sops/age, is no key");
}

/** Commits what --gitops changes, and the files of init that no commit has. Only once. */
async function commit(init: InitArgs, manifests: string, paths: readonly string[]): Promise<void> {
  const { directory: cwd, sitePath, shortStack } = init;
  const git = (...args: string[]): Promise<string> => gitOutput(cwd, args);
  const committed = async (path: string): Promise<string> =>
    (await runGit(cwd, ["show", `HEAD:${path}`])).stdout;
  const settings = `Pulumi.${shortStack}.yaml`;
  const isDone =
    !isEmptyYaml(await committed(manifests)) &&
    // A module may compute the path.
    (isSiteModule(sitePath) ||
      (await committed(sitePath)).includes(fluxManifestsPath(shortStack))) &&
    (await committed(settings)).includes(":ageKey:");
  if (isDone) return;

  const own = [sitePath, settings, SOPS, manifests, ...gitOpsPaths(init).map(([path]) => path)];
  const existing = own.filter((path) => existsSync(join(cwd, path)));
  await git("add", "--force", "--", ...existing);
  const staged = async (...args: string[]): Promise<string[]> =>
    (await git("diff", "--cached", "--name-only", "--no-renames", "-z", ...args))
      .split("\0")
      .filter(Boolean);
  const files = new Set([
    ...(await staged("--", ...existing)),
    ...(await staged("--diff-filter=A", "--", ...paths)),
  ]);
  if (files.size === 0) return;
  const message = `--message=Let Flux run the cluster of ${shortStack}`;
  await git("commit", "--quiet", "--only", message, "--", ...files);
}
