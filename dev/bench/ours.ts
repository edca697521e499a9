/** Our stack of N stopped VMs on the lab's hosts, and the expected facts of its VMs. */
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { labEnvironment } from "../lab/stack/environment";
import { HOSTS, inOperator, type LabHost } from "../lab/machines/network";
import { checkout, labSource, stateDirectory } from "../lab/paths";
import { hostKey, operatorKey } from "../lab/machines/ssh";
import { passCommand } from "./evaluation/command";
import { benchSite, type ClusterPlace, type SiteHost } from "./site";
import { Stack, byType, seconds } from "./stack";

const directory = join(stateDirectory, "bench");
const siteFile = join(directory, "site.yaml");
/** The program's cache. Each bench begins with an empty one. */
const cache = join(directory, "cache");

export const siteHost = (host: LabHost): SiteHost => ({ ...host, hostKey: hostKey(host) });

/** The lab's hosts, for a site whose guests are logged in to. */
export const clusterPlace = (flake: string): ClusterPlace => ({
  hosts: HOSTS.map(siteHost),
  flake: `path:${flake}`,
  operatorKey: operatorKey.publicKey,
});

/** The expected facts of one VM on its host. */
export interface Vm {
  host: string;
  name: string;
  runner: string;
  image: string;
  imageBytes: number;
}

const vmInputs = z.object({ host: z.string(), name: z.string(), runner: z.string() });
const volumeInputs = z.object({ vm: z.string(), image: z.string(), sizeMiB: z.number() });

export class Ours {
  readonly stack = new Stack(checkout, { ...labEnvironment(), XDG_CACHE_HOME: cache });

  /** Grows or shrinks the stack to `count` stopped VMs. Their evaluation is cached from then on. */
  async converge(count: number): Promise<void> {
    rmSync(cache, { recursive: true, force: true });
    await this.run(benchSite(count, HOSTS.map(siteHost), `path:${join(labSource, "flake")}`));
  }

  /** The seconds of an `up` of this site, with more options. */
  async run(site: string, ...options: string[]): Promise<number> {
    mkdirSync(directory, { recursive: true });
    writeFileSync(siteFile, site);
    await this.stack.ensure({ "pulumi-microvm:site": siteFile });
    return this.stack.converge(...options);
  }

  /** The seconds of the evaluation alone, with an empty cache. */
  evaluate(): Promise<number> {
    const scratch = join(directory, "evaluation");
    rmSync(scratch, { recursive: true, force: true });
    const pass = passCommand(siteFile, join(scratch, "site"), join(scratch, "pass.json"));
    const env = { ...labEnvironment(), XDG_CACHE_HOME: join(scratch, "cache") };
    return seconds(inOperator(pass), { env, timeoutSeconds: 600 });
  }

  async vms(): Promise<Vm[]> {
    const resources = await this.stack.resources();
    const volumes = byType(resources, "Volume").map(({ inputs }) => volumeInputs.parse(inputs));
    return byType(resources, "MicroVm").map(({ inputs }) => {
      const { host, name, runner } = vmInputs.parse(inputs);
      const volume = volumes.find(({ vm }) => vm === name);
      if (volume === undefined) throw new Error(`${name} has no volume`);
      return { host, name, runner, image: volume.image, imageBytes: volume.sizeMiB * 1024 ** 2 };
    });
  }

  async remove(): Promise<void> {
    if (await this.stack.exists()) await this.stack.destroy();
    await this.stack.forget();
    this.forgetFiles();
  }

  /** Removes the files in the checkout that remain after the lab and its stack were removed. */
  forgetFiles(): void {
    rmSync(join(checkout, "Pulumi.bench.yaml"), { force: true });
    rmSync(join(checkout, ".site", "bench"), { recursive: true, force: true });
    if (existsSync(directory)) rmSync(directory, { recursive: true });
  }
}
