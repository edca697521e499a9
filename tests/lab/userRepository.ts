/** A user's repository whose commands run in the lab. */
import { cpSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { checkout } from "../../lab/paths";
import { Repository, SITE_FILE } from "../../lab/walkthrough/repository";
import { lab, ok, start } from "./lab";
import type { Ended, Started } from "./lab";
import { labSite } from "./site";

export class UserRepository extends Repository {
  /** By Nix, into the repository's directory. */
  async makeByNix(): Promise<void> {
    await ok(lab(["exec", ...this.nixFlakeNew]));
  }

  /** By Pulumi, into another directory. */
  async makeByPulumi(name: string): Promise<string> {
    const directory = join(this.root, name);
    const { template } = this;
    const words = ["new", template, "--dir", directory, "--name", name, "--generate-only", "--yes"];
    mkdirSync(directory);
    await ok(lab(["exec", "pulumi", ...words]));
    return directory;
  }

  /** The lab's hosts and VMs, and the lab's flake: NixOS itself takes a network. */
  pointAtLab(): void {
    cpSync(join(checkout, "lab", "flake"), join(this.directory, "systems"), { recursive: true });
    this.write(SITE_FILE, labSite().toString());
    this.edit({ flake: "../systems" });
  }

  /** Runs Pulumi in the repository. `settings` are environment variables. */
  pulumi(words: string[], settings: string[] = []): Promise<Ended> {
    return this.start(words, settings).ended;
  }

  /** The same, without waiting for the end. */
  start(words: string[], settings: string[] = []): Started {
    return start(["exec", "env", ...settings, "pulumi", ...words, ...this.pulumiFlags]);
  }

  /** Also removes the stack, with what it may still have. */
  async remove(settings: string[] = []): Promise<void> {
    await this.pulumi(["cancel", "--yes"], settings);
    await this.pulumi(["destroy", "--yes", "--skip-preview"], settings);
    await this.pulumi(["stack", "rm", "--yes", "--force"], settings);
    rmSync(this.root, { recursive: true, force: true });
  }
}
