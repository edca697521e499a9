/** Erases data and drains hosts without the engine. */
import { ProviderError } from "../../base/errors";
import { urnPrefixForStack } from "../../base/urn";
import type { StackName } from "../../base/urn";
import { within } from "../../base/wait";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { ownCommand } from "../../contract/commands";
import type { ProviderConfig } from "../../contract/resources/config";
import { pendingMemberMoves } from "../../observation/guests";
import { HostPool } from "../../provider/lifecycle/pool";
import { listOutdatedImages } from "../../observation/outdatedImages";
import { prepareHostDrain } from "../../provider/commands/drain";
import type { HostDrainActions } from "../../provider/commands/drain";
import { resourceToken } from "../pulumi/resources";
import {
  eraseHostData,
  findStackData,
  findVmDataOnHost,
  purgeOutdatedImage,
  findStackObjects,
  removeUnrecorded,
} from "../../provider/commands/erase";
import type { DestroyRequest, HostData, StackObjects } from "../../provider/commands/erase";
import { orphanConfirmation, orphanAsVm, orphanAsVolume } from "./orphans";
import type { Orphan } from "./orphans";
import type { Stack } from "./stack";
import { StackObserver } from "./stackObserver";

export const PURGE_SECONDS = 3600;

/** The hosts of a stack. Close it afterwards. */
export class StackHosts extends StackObserver {
  /** The data of the stack on each host, and its fate in a destroy. Skips hosts with `forget`. */
  findStackData(request: DestroyRequest): Promise<HostData[]> {
    const context = this.context(this.state.prefix);
    const find = (host: string) => findStackData(context, host, this.hypervisorOf(host), request);
    return Promise.all(this.unforgotten().map(find));
  }

  /** The data of a VM on each host that has some, or only on `host`. */
  async findVmData(vm: string, spared: readonly string[], host?: string): Promise<HostData[]> {
    const context = this.context(this.state.prefix);
    const hosts = this.unforgotten().filter((one) => one === (host ?? one));
    const found = await Promise.all(hosts.map((one) => findVmDataOnHost(context, one, vm, spared)));
    return found.filter((one) => one !== undefined);
  }

  /** Erases what one of these two has found. Returns what the host has kept, and why. */
  erase(data: HostData): Promise<string[]> {
    return eraseHostData(within(this.context(this.state.prefix), PURGE_SECONDS), data);
  }

  /** Removes the object and its data, if they are still as in `facts`. */
  async purge(orphan: Orphan, facts: HostFacts): Promise<void> {
    const type = orphan.kind === "VM" ? "MicroVm" : "Volume";
    const context = {
      ...within(this.context(orphan.urn), PURGE_SECONDS),
      workSeconds: PURGE_SECONDS,
      confirmation: orphanConfirmation(orphan, facts),
    };
    const outdated = listOutdatedImages(facts).find(({ name }) => name === orphan.name);
    if (outdated !== undefined) return purgeOutdatedImage(context, orphan.host, facts, outdated);
    const inputs = orphan.kind === "VM" ? orphanAsVm(orphan, facts) : orphanAsVolume(orphan, facts);
    await removeUnrecorded(context, resourceToken(type), inputs);
  }

  /**
   * What the hosts have of any stack, by their own records. Empty if they have nothing. Throws if a
   * host cannot be read or is in maintenance. Skips hosts with `forget`.
   */
  objectsOf(stack: StackName, hosts = this.hostNames()): Promise<StackObjects[]> {
    return findStackObjects(this.context(urnPrefixForStack(stack)), this.unforgotten(hosts));
  }

  /** Throws while a member is on another host than the state says. */
  async refusePendingMoves(): Promise<void> {
    const context = this.context(this.state.prefix);
    const [name] = (await pendingMemberMoves(context)).keys();
    if (name === undefined) return;
    // The `up` that moves it may still run.
    await this.pool.clusterLock.requireFree(context, "drain or undrain");
    const remedy = `Finish the move, or undo its edit. For both, run: ${ownCommand("up")}`;
    throw new ProviderError("checks", `the move of ${name} has not ended`, remedy);
  }

  /** The drain of a hypervisor. Undefined if no member of a cluster runs there. */
  drainOf(host: string, onStatus: (text: string) => void): HostDrainActions | undefined {
    return prepareHostDrain(this.context(this.state.prefix, onStatus), host);
  }

  private unforgotten(hosts = this.hostNames()): string[] {
    return hosts.filter((host) => this.pool.closed(host) !== "forgotten");
  }
}

/** Runs work with the hosts. Then it releases the cluster's lock, and closes the connections. */
export async function withOpenHosts<T>(
  stack: Stack,
  signal: AbortSignal,
  work: (hosts: StackHosts) => Promise<T>,
): Promise<T> {
  const hosts = new StackHosts(stack, signal);
  try {
    return await work(hosts);
  } finally {
    await hosts.pool.clusterLock.release();
    hosts.close();
  }
}

/** Runs the work with connections to the hosts, and closes them. */
export async function withHostPool<T>(
  config: ProviderConfig,
  work: (pool: HostPool) => Promise<T>,
): Promise<T> {
  const pool = new HostPool(config);
  try {
    return await work(pool);
  } finally {
    pool.close();
  }
}
