/**
 * The MACs of VMs that state none, from the stack's last state.
 *
 * A new VM without `mac` gets `02` and 40 bits of a hash of the names of the project, the stack and
 * the VM. If the site or the state has that MAC, a counter in the hash selects another one.
 *
 * A renamed VM must keep its MAC, although its hash changes. So the program reads the MACs from the
 * stack's last state, and finds each VM by its name or by `renamedFrom`. A preview and its `up`
 * read the same state, so they have the same plan. A file in the repository would need a commit
 * from CI.
 */
import { z } from "zod";
import type { SiteModel } from "../src/site/model";
import type { Issue } from "../src/site/parse/issues";
import { deriveMacs } from "../src/site/vm/macs";
import { siteIssuesError } from "./project/project";
import { requireSameStackKind } from "./project/stackKind";
import { lastStateResources, readLastStackState } from "./sdk/lastState";
import * as pulumi from "./sdk/pulumi";
import { hasDerivedVolumeLabels, withSavedVolumeLabels } from "./volumeLabels";

/**
 * The site with the MACs of this stack. A deployed VM without `mac` keeps the MAC that it has, and
 * a new VM gets one that derives from the names of the project, the stack and the VM. Rejects with
 * a RunError if the state cannot be read, or if a stated MAC is that of such a deployed VM.
 * Likewise, a deployed volume without `label` keeps its label. Also rejects if a deployed stack
 * would become a temporary cluster, or the reverse. It is required before `evaluateSite` if a VM
 * has no `mac` or was renamed; `siteArgs` calls it.
 */
export async function withStackMacs(model: SiteModel): Promise<SiteModel> {
  if (!model.vms.some(({ isMacDerived }) => isMacDerived)) {
    if (!hasDerivedVolumeLabels(model)) return model;
    // The labels do not require the state, because the provider refuses a wrong one.
    const resources = await lastStateResources().catch(() => []);
    requireSameStackKind(model, resources);
    return withSavedVolumeLabels(model, resources);
  }
  const stack = `${pulumi.getProject()}/${pulumi.getStack()}`;
  const { resources, outputs } = await readLastStackState();
  requireSameStackKind(model, resources);
  const macs = deriveMacs(
    model.vms.map(({ name, renamedFrom, mac, isMacDerived }) => {
      return { name, renamedFrom, stated: isMacDerived ? undefined : mac };
    }),
    stack,
    Object.keys(outputs).length > 0 ? exportedMacs(model, outputs) : recordedMacs(resources),
  );
  refuseTaken(model, macs);
  const vms = model.vms.map((vm) => ({ ...vm, mac: macs.get(vm.name) ?? vm.mac }));
  return withSavedVolumeLabels({ ...model, vms }, resources);
}

function refuseTaken(model: SiteModel, macs: ReadonlyMap<string, string>): void {
  const owners = new Map([...macs].map(([name, mac]) => [mac, name]));
  const issues = model.vms.flatMap(({ name, mac, isMacDerived }): Issue[] => {
    const owner = isMacDerived ? undefined : owners.get(mac);
    if (owner === undefined) return [];
    const what = `MAC ${mac} is already used by vms.${owner}`;
    const remedy = "give each VM its own MAC";
    return [{ path: ["vms", name, "mac"], code: "not-unique", what, remedy }];
  });
  if (issues.length > 0) throw siteIssuesError(model, issues);
}

const vm = z.object({ name: z.string(), mac: z.string() });
const ofVm = z.object({ type: z.literal("microvm:index:MicroVm"), outputs: vm });
const ofHost = z.object({
  type: z.literal("microvm:index:Hypervisor"),
  outputs: z.object({ wants: z.array(vm) }),
});

/**
 * VM -> MAC. A hypervisor lists the VMs of the last run, also one that a refresh has dropped. Only
 * `MicroVm` has a VM whose removal or rename has failed.
 */
function recordedMacs(resources: readonly unknown[]): Map<string, string> {
  const all = [
    ...resources.flatMap((one) => ofVm.safeParse(one).data?.outputs ?? []),
    ...resources.flatMap((one) => ofHost.safeParse(one).data?.outputs.wants ?? []),
  ];
  return new Map(all.flatMap(({ name, mac }) => (mac === "" ? [] : [[name, mac.toLowerCase()]])));
}

const ofStack = z.object({ vms: z.record(z.string(), z.object({ mac: z.string().optional() })) });

/** VM -> MAC. The stack outputs lack a MAC that was stated, and a program may leave out `vms`. */
function exportedMacs(model: SiteModel, outputs: object): Map<string, string> {
  const vms = ofStack.safeParse(outputs).data?.vms;
  const last = new Map(Object.entries(vms ?? {}));
  const issues = model.vms.flatMap(({ name, renamedFrom = name, isMacDerived }): Issue[] => {
    const found = last.get(name) ?? last.get(renamedFrom);
    const isNew = vms !== undefined && found === undefined;
    if (!isMacDerived || isNew || found?.mac !== undefined) return [];
    const what = "the state cannot be read, and the stack output vms lacks the MAC of this VM";
    const remedy = "set mac to the one that it has";
    return [{ path: ["vms", name], code: "missing", what, remedy }];
  });
  if (issues.length > 0) throw siteIssuesError(model, issues);
  return new Map([...last].flatMap(([name, { mac }]) => (mac === undefined ? [] : [[name, mac]])));
}
