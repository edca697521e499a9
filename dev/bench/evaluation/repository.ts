/**
 * A Git repository like the template's, with real inputs. It has its own Nix store
 * and caches, so that a run starts cold and leaves nothing behind.
 */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { nixString } from "../../../src/commands/setup/init/nixText";
import { run } from "../../support/command";
import { checkout } from "../../lab/paths";
import { COMMIT } from "./inputs";
import { hypervisorsOf, siteText } from "./site";

export const SITE_FILE = join("stacks", "prod.yaml");
const TEMPLATE = join(checkout, "templates", "site");

export class Repository {
  readonly directory: string;
  /** For every command that runs Nix. */
  readonly environment: NodeJS.ProcessEnv;

  constructor(scratch: string) {
    this.directory = join(scratch, "repository");
    this.environment = {
      ...process.env,
      NIX_REMOTE: "local",
      NIX_STORE_DIR: join(scratch, "store"),
      NIX_STATE_DIR: join(scratch, "state"),
      NIX_LOG_DIR: join(scratch, "log"),
      NIX_CONF_DIR: join(checkout, "dev", "lab", "flake", "etc", "nix"),
      XDG_CACHE_HOME: join(scratch, "cache"),
    };
  }

  /** `urls`: of the flake's inputs, by name. */
  async create(systems: number, urls: Record<string, string>): Promise<void> {
    cpSync(TEMPLATE, this.directory, { recursive: true });
    this.edit(SITE_FILE, (text) => siteText(text, systems));
    for (const name of hypervisorsOf(systems).slice(1)) {
      this.write(`hypervisors/${name}.nix`, this.read("hypervisors/hv1.nix"));
    }
    this.edit("flake.nix", (text) =>
      Object.entries(urls)
        .reduce((flake, [name, url]) => {
          return flake.replace(new RegExp(`(?<= ${name}\\.url = ).*`), () => `${nixString(url)};`);
        }, text)
        // Only VMs with graphics read it.
        .replace("microvm.url", 'microvm.inputs.spectrum.follows = "k0s-nix"; $&'),
    );
    await this.run("git", "init", "--quiet");
    await this.lock();
  }

  async lock(): Promise<void> {
    await this.commit();
    await this.run("nix", "flake", "lock");
    await this.commit();
  }

  read(file: string): string {
    return readFileSync(join(this.directory, file), "utf8");
  }

  write(file: string, text: string): void {
    mkdirSync(dirname(join(this.directory, file)), { recursive: true });
    writeFileSync(join(this.directory, file), text);
  }

  edit(file: string, change: (text: string) => string): void {
    this.write(file, change(this.read(file)));
  }

  async commit(): Promise<void> {
    await this.run("git", "add", "--all");
    await this.run("git", ...COMMIT);
  }

  private run(...command: string[]): Promise<string> {
    return run(command, { cwd: this.directory, env: this.environment });
  }
}
