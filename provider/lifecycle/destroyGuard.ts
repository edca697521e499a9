/**
 * Refuses a plain `pulumi destroy` of data that the site file keeps, for example with a `protect`
 * that no `up` has applied. A destroy runs no program, so another process reads that file.
 */
import { ProviderError } from "../../base/errors";
import { tryReadFile } from "../../base/files";
import { runProgram } from "../../base/process";
import { binModulePath } from "../../base/programs";
import { parseUrn } from "../../base/urn";
import { revealSecrets } from "../../base/wire";
import type { WireMap } from "../../base/wire";
import { ownCommand } from "../../contract/commands";
import { findDestroyAgainstSite, keptBySiteSchema } from "../../contract/keptBySite";
import type { DestroyedData, KeptBySite } from "../../contract/keptBySite";
import { list } from "../../contract/plural";
import * as hypervisor from "../../contract/resources/hypervisor";
import * as volume from "../../contract/resources/volume";
import { isHostForgotten } from "./closedHosts";
import type { Context } from "./resource";

const volumeFields = volume.inputs.pick({ vm: true, name: true, image: true, onDelete: true });
const hostFields = hypervisor.inputs.pick({ host: true, erase: true });

/**
 * The engine's arguments if it runs a destroy. Only they tell its refresh from another one, so
 * without /proc this is always undefined.
 */
export function readDestroyArguments(): string[] | undefined {
  const words = tryReadFile(`/proc/${process.ppid}/cmdline`)?.split("\0") ?? [];
  const isVerb = (word: string, index: number): boolean =>
    ["destroy", "down", "dn"].includes(word) &&
    !/^(-[sCm]|--(stack|cwd|message))$/.test(words[index - 1] ?? "");
  return words.some(isVerb) ? words : undefined;
}

/** Reads the site at most once, and only for a resource that would lose data. */
export class DestroyGuard {
  private kept: Promise<KeptBySite | null> | undefined;

  /** `directory`: the project, or a directory in it. */
  constructor(private readonly directory: string) {}

  /** Throws if the deletion of a resource with these recorded inputs goes against the site. */
  async check(context: Context, inputs: WireMap): Promise<void> {
    const { stack, type } = parseUrn(context.urn);
    if (isHostForgotten(context, inputs)) return;
    if (type === "microvm:index:Volume") {
      const { vm, name, image, onDelete } = volumeFields.parse(revealSecrets(inputs));
      if (onDelete === "retain") return;
      const volumes = [{ vm, key: `${vm}.${name}`, image, onDelete }];
      refuseLoss(stack, await this.readSite(stack), { volumes, isErased: false });
    }
    if (type === "microvm:index:Hypervisor") {
      const { host, erase } = hostFields.parse(revealSecrets(inputs));
      if (erase === undefined) return;
      const kept = await this.readSite(stack);
      refuseLoss(stack, kept, { volumes: [], isErased: true });
      const spared = kept?.spared[host] ?? [];
      refuseUnspared(
        host,
        spared.filter((vm) => !erase.spared.includes(vm)),
      );
    }
  }

  private readSite(stack: string): Promise<KeptBySite | null> {
    return (this.kept ??= readKeptBySite(this.directory, stack));
  }
}

async function readKeptBySite(directory: string, stack: string): Promise<KeptBySite | null> {
  const args = [binModulePath("site/keptProcess"), directory, stack];
  const { code, stdout, stderr } = await runProgram(process.execPath, args);
  if (code === 0) return keptBySiteSchema.nullable().parse(JSON.parse(stdout));
  throw new ProviderError(
    "input",
    `the site file can protect data, so no data is deleted until it can be read: ${stderr.trim()}`,
    "Correct the site file, and repeat this command.",
  );
}

function refuseLoss(stack: string, kept: KeptBySite | null, data: DestroyedData): void {
  const fault = kept && findDestroyAgainstSite(stack, kept, data);
  if (fault) throw new ProviderError("data-loss", fault.what, fault.remedy);
}

function refuseUnspared(host: string, vms: readonly string[]): void {
  if (vms.length === 0) return;
  throw new ProviderError(
    "data-loss",
    `${host}: the site protects, imports or shares the data of ${list(vms)}, which onDestroy: ` +
      "erase of the state would delete",
    `If the data may go, remove that from the site. To keep it, run: ${ownCommand("destroy")}`,
  );
}
