/** What the steps need of the lab or of real NixOS, and the commands that they share. */
import { deepEqual } from "node:assert/strict";
import { z } from "zod";
import { parseUrn } from "../../../src/base/urn";
import type { Repository } from "./repository";

/**
 * A stage forwards the API's port of this address to kc1. With Gitea, Pulumi connects to the
 * endpoint itself, and there is no route into QEMU's network.
 */
export const ENDPOINT = "127.0.2.21";

/** Three levels of virtualization are slow, and the nodes pull their images. */
export const WAIT = "--timeout=600s";

export const BOOT_ID = "cat /proc/sys/kernel/random/boot_id";
export const CURRENT_SYSTEM = "readlink -f /run/current-system";

/** A stack without resources or a cluster. Its site has kw1 on hv1, and kc1 for a cluster. */
export interface Stage {
  repository: Repository;
  /** Runs a program in the repository. Returns its standard output, and throws if it fails. */
  run(command: string[], input?: string): Promise<string>;
  /** The same for Pulumi, with the packed provider. */
  pulumi(...words: string[]): Promise<string>;
  /** The same for the command that applies the site. */
  up(): Promise<string>;
  /** The same for a shell command, as root on a hypervisor or a guest. */
  on(machine: string, command: string): Promise<string>;
  /** Edits the flake, so that the guests get another package. */
  changePackages(): void;
  hypervisors: readonly string[];
  /** Other VMs, which an edit of kw1 must not restart. */
  neighbours: readonly string[];
  /** Another `memory` for kw1, with room for the requests of Ceph. */
  memory: string;
  /** Of the raw volume of kw1. */
  osdSize: string;
}

export const kubectl = (stage: Stage, words: string): Promise<string> =>
  stage.on("kc1", `k0s kubectl ${words}`);

/** After each `up`, nothing is left to do. */
export async function up(stage: Stage): Promise<void> {
  await stage.up();
  deepEqual(await planOf(stage), {});
}

const planSchema = z.object({
  steps: z.array(
    z.looseObject({
      op: z.string(),
      urn: z.string(),
      detailedDiff: z.record(z.string(), z.unknown()).nullish(),
    }),
  ),
});

/** The planned changes: `MicroVm kw1` -> what, and which properties. */
export async function planOf(stage: Pick<Stage, "pulumi">): Promise<Record<string, string>> {
  const json = await stage.pulumi("preview", "--json");
  const { steps } = planSchema.parse(JSON.parse(json.slice(json.indexOf("{"))));
  return Object.fromEntries(
    steps
      .filter(({ op }) => !["same", "refresh", "read"].includes(op))
      .map(({ op, urn, detailedDiff }) => [
        shortName(urn),
        [op, ...Object.keys(detailedDiff ?? {}).sort()].join(" "),
      ]),
  );
}

/** `MicroVm kw1` for a URN. Types of other packages keep their full name. */
export function shortName(urn: string): string {
  const { type, name } = parseUrn(urn);
  return `${type.replace(/^microvm:index:/, "")} ${name}`;
}
