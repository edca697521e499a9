/** A user's repository whose commands run in the lab. */
import { cpSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { FLUX_CLI } from "../../dev/lab/kubernetes/addOns";
import { makeSource } from "../../dev/lab/kubernetes/ensure";
import { checkout } from "../../dev/lab/paths";
import { Repository, SITE_FILE } from "../../dev/lab/walkthrough/repository";
import type { Stage } from "../../dev/lab/walkthrough/stage";
import { lab, ok, on, outputOf, start } from "./lab";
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
    cpSync(join(checkout, "dev", "lab", "flake"), join(this.directory, "systems"), {
      recursive: true,
    });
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

  /** For the steps that `npm run test:nixos` takes on real NixOS. */
  get stage(): Stage {
    return {
      repository: this,
      run: async ([name = "", ...words], input) => {
        const program = name === "flux" ? join(await makeSource(FLUX_CLI), name) : name;
        return outputOf(lab(["exec", "env", "-C", this.directory, program, ...words], input));
      },
      pulumi: (...words) => outputOf(this.pulumi(words)),
      up: () => outputOf(this.pulumi(["up", "--yes", "--skip-preview"])),
      on,
      changePackages: () => this.write("systems/packages.json", '{ "hello": "2.12" }\n'),
      hypervisors: ["hv1", "hv2"],
      neighbours: ["kc1"],
      memory: "3GiB",
      osdSize: "16MiB",
    };
  }

  /** Also removes the stack, with what it may still have. */
  async remove(settings: string[] = []): Promise<void> {
    await this.pulumi(["cancel", "--yes"], settings);
    await this.pulumi(["destroy", "--yes", "--skip-preview"], settings);
    await this.pulumi(["stack", "rm", "--yes", "--force"], settings);
    rmSync(this.root, { recursive: true, force: true });
  }
}
