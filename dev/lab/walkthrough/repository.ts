/** A repository as users have it: made from the template, with the packed npm package installed. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, readdirSync } from "node:fs";
import { realpathSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { parseDocument } from "yaml";
import { listNixFolders } from "../../../src/base/packageFiles";
import { run } from "../../support/command";
import { checkout } from "../paths";

export const STACK = "prod";
export const SITE_FILE = join("stacks", `${STACK}.yaml`);

/** The variables for the commits of `init` and of the steps. */
export const GIT_IDENTITY = {
  GIT_AUTHOR_NAME: "walkthrough",
  GIT_AUTHOR_EMAIL: "walkthrough@example.org",
  GIT_COMMITTER_NAME: "walkthrough",
  GIT_COMMITTER_EMAIL: "walkthrough@example.org",
};

/** A new directory outside the checkout. */
export const scratchRoot = (): string =>
  realpathSync(mkdtempSync(join(tmpdir(), "pulumi-microvm-user-")));

export class Repository {
  readonly directory: string;
  /** The published part of our repository: what `nix flake new` and `pulumi new` download. */
  readonly published: string;
  readonly template: string;

  constructor(readonly root = scratchRoot()) {
    this.directory = join(root, "site");
    this.published = join(root, "published");
    this.template = join(this.published, "templates", "site");
    for (const part of ["flake.nix", ...listNixFolders(), "templates"]) {
      cpSync(join(checkout, part), join(this.published, part), { recursive: true });
    }
  }

  /** The command that makes the repository's directory from the template. */
  get nixFlakeNew(): string[] {
    const flakes = ["--extra-experimental-features", "nix-command flakes"];
    return ["nix", ...flakes, "flake", "new", this.directory, "-t", `path:${this.published}`];
  }

  /** The arguments that run Pulumi in the repository, on its stack. */
  get pulumiFlags(): string[] {
    return ["--cwd", this.directory, "--non-interactive", "--color=never", `--stack=${STACK}`];
  }

  install(): Promise<void> {
    return installPackage(this.directory);
  }

  /** Sets values of the site file, by their paths; undefined removes. */
  edit(changes: Record<string, unknown>): void {
    const document = parseDocument(this.read(SITE_FILE));
    for (const [path, value] of Object.entries(changes)) {
      if (value === undefined) document.deleteIn(path.split("."));
      else document.setIn(path.split("."), document.createNode(value));
    }
    this.write(SITE_FILE, document.toString());
  }

  replace(file: string, pattern: RegExp, text: string): void {
    const before = this.read(file);
    if (before.search(pattern) < 0)
      throw new Error(`${file} of the template has no ${pattern.source}`);
    this.write(
      file,
      before.replace(pattern, () => text),
    );
  }

  write(file: string, text: string): void {
    mkdirSync(dirname(join(this.directory, file)), { recursive: true });
    writeFileSync(join(this.directory, file), text);
  }

  read(file: string): string {
    return readFileSync(join(this.directory, file), "utf8");
  }
}

/** `npm pack` of the checkout, and an install of the tarball. */
export async function installPackage(directory: string): Promise<void> {
  await npm(checkout, "pack", "--silent", "--pack-destination", directory);
  const packed = readdirSync(directory).find((name) => name.endsWith(".tgz")) ?? "";
  const options = ["--prefix=.", "--no-audit", "--no-fund", "--prefer-offline"];
  await npm(directory, "install", packed, ...options);
}

/** Without the variables by which an npm that runs this test tells its own directory. */
async function npm(cwd: string, ...words: string[]): Promise<void> {
  const own = Object.entries(process.env).filter(([name]) => !/^npm_/i.test(name));
  await run(["npm", ...words], { cwd, env: Object.fromEntries(own), timeoutSeconds: 1200 });
}
