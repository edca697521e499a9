/**
 * The VMs whose data no erasure deletes. The hosts know further reasons: stack-objects.sh. Pure.
 */
import { posix } from "node:path";
import { z } from "zod";
import { sparedVms } from "../../components/lifetime";
import { VMS_DIRECTORY } from "../../contract/names";
import type { StateResource } from "../../provider/operations";
import type { VmModel } from "../../site/model";

const recorded = z.object({
  name: z.string().default(""),
  imported: z.boolean().default(false),
  shareSources: z.array(z.string()).default([]),
  erase: z.object({ spared: z.array(z.string()) }).optional(),
});

const IN_ETC = new RegExp(`^${VMS_DIRECTORY}/([^/]+)/etc(/|$)`);

/** The site file and the last `up` both count, because either can be the newer one. */
export function sparedBy(vms: readonly VmModel[], resources: readonly StateResource[]): string[] {
  const all = resources
    .filter(({ type }) => /:(MicroVm|K0sNode|Hypervisor)$/.test(type))
    .map(({ inputs }) => recorded.parse(inputs));
  const sources = [
    ...vms.flatMap(({ shares }) => shares.map(({ source }) => source)),
    ...all.flatMap(({ shareSources }) => shareSources),
  ];
  const names = [
    ...sparedVms(vms),
    ...all.flatMap(({ erase }) => erase?.spared ?? []),
    ...all.filter(({ imported }) => imported).map(({ name }) => name),
    ...sources.flatMap((source) => IN_ETC.exec(posix.normalize(source))?.[1] ?? []),
  ];
  return [...new Set(names)];
}
