/**
 * Refuses a plain `pulumi destroy` of data that the site file keeps, for example with a `protect`
 * that no `up` has applied. A destroy runs no program, so another process reads that file.
 *
 * The refresh of a destroy sends the inputs of all resources. It refuses, before any provider has
 * deleted anything. That rests on engineCommand.ts, so the deletions are judged too: one without a
 * program belongs to a destroy, and is judged together with all that the refresh has sent.
 */
import { z } from "zod";
import { binModulePath } from "../../base/packageFiles";
import { readConfirmation } from "../../base/confirmation";
import { ProviderError } from "../../base/errors";
import { runProgram } from "../../base/process";
import { parseUrn } from "../../base/urn";
import { revealSecrets } from "../../base/wire";
import type { WireMap } from "../../base/wire";
import { ownCommand } from "../../contract/commands";
import { unlessThrown } from "../../contract/errors";
import { findDestroyAgainstSite, keptBySiteSchema } from "../../contract/keptBySite";
import type { KeptBySite } from "../../contract/keptBySite";
import { list } from "../../contract/plural";
import * as hypervisor from "../../contract/resources/hypervisor";
import * as volume from "../../contract/resources/volume";
import { isHostForgotten } from "./closedHosts";
import { readDestroyArguments } from "./engineCommand";
import type { Context } from "./resource";

const volumeFields = volume.inputs.pick({ vm: true, name: true, image: true, onDelete: true });
const hostFields = hypervisor.inputs.pick({ host: true, erase: true });

/** What the deletion of one resource would lose: a volume, or the data on a host. */
const lossSchema = z.union([volumeFields, hostFields]);
type Loss = z.infer<typeof lossSchema>;

/** Undefined if the deletion of a resource with these recorded inputs keeps all data. */
function findLoss(context: Context, inputs: WireMap): Loss | undefined {
  if (isHostForgotten(context, inputs)) return undefined;
  const { type } = parseUrn(context.urn);
  if (type === "microvm:index:Volume") {
    const fields = volumeFields.parse(revealSecrets(inputs));
    return fields.onDelete === "retain" ? undefined : fields;
  }
  if (type !== "microvm:index:Hypervisor") return undefined;
  const fields = hostFields.parse(revealSecrets(inputs));
  return fields.erase === undefined ? undefined : fields;
}

/** The list that the provider processes of one run share. */
interface LossesOfRun {
  addLoss(loss: string): void;
  losses(): string[];
}

/** Reads the site at most once, and only if the run would lose data. */
export class DestroyGuard {
  private kept: Promise<KeptBySite | null> | undefined;
  private inherited: string[] = [];

  /** `directory`: the project, or a directory in it. */
  constructor(
    private readonly directory: string,
    private readonly run: LossesOfRun,
  ) {}

  /** For each read. An import has no recorded inputs, and nothing to lose. */
  async note(context: Context, inputs: WireMap): Promise<void> {
    const loss = unlessThrown(() => findLoss(context, inputs));
    if (loss === undefined) return;
    this.run.addLoss(JSON.stringify(loss));
    // Our commands have compared their confirmation with the site already.
    if (!readConfirmation() && (await readDestroyArguments())) await this.check(context, inputs);
  }

  /** For CheckConfig. With `--run-program`, another process may have made the refresh. */
  takeOver(): void {
    this.inherited = this.run.losses();
  }

  /** Throws if this deletion, or that of any refreshed resource, goes against the site. */
  async check(context: Context, inputs: WireMap): Promise<void> {
    const own = findLoss(context, inputs);
    const texts = [...this.inherited, ...this.run.losses(), ...(own ? [JSON.stringify(own)] : [])];
    const losses = [...new Set(texts)].sort().map((text) => lossSchema.parse(JSON.parse(text)));
    if (losses.length === 0) return;
    const { stack } = parseUrn(context.urn);
    const kept = await (this.kept ??= readKeptBySite(this.directory, stack));
    if (kept !== null) refuseLosses(stack, kept, losses);
  }
}

async function readKeptBySite(directory: string, stack: string): Promise<KeptBySite | null> {
  const args = [binModulePath("src/site/keptProcess"), directory, stack];
  const { code, stdout, stderr } = await runProgram(process.execPath, args);
  if (code === 0) return keptBySiteSchema.nullable().parse(JSON.parse(stdout));
  throw new ProviderError(
    "input",
    `the site file can protect data, so no data is deleted until it can be read: ${stderr.trim()}`,
    "Correct the site file, and repeat this command.",
  );
}

function refuseLosses(stack: string, kept: KeptBySite, losses: readonly Loss[]): void {
  const hosts = losses.filter((one) => "host" in one);
  const volumes = losses
    .filter((one) => "vm" in one)
    .map((one) => ({ ...one, key: `${one.vm}.${one.name}` }));
  const fault = findDestroyAgainstSite(stack, kept, { volumes, isErased: hosts.length > 0 });
  if (fault) throw new ProviderError("data-loss", fault.what, fault.remedy);
  for (const { host, erase } of hosts) {
    const unspared = (kept.spared[host] ?? []).filter((vm) => erase?.spared.includes(vm) !== true);
    refuseUnspared(host, unspared);
  }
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
