/** What happens to each machine: one row for each VM and each hypervisor of the stack. Pure. */
import type { PackageChange } from "../../contract/notices";
import type { ResourceType } from "../../contract/resources";
import { vmHostAndSizeText } from "../../contract/sizes";
import type { PulumiLog, EngineStep } from "../pulumi/events";
import { isResource, ownResourceType } from "../pulumi/resources";
import type { ResourceProperty } from "../pulumi/resources";
import { fieldAt } from "../pulumi/values";
import { summarizeError } from "../terminal/escape";
import type { PlannedMachine, MachineEffect } from "./model";
import type { RunNotices } from "./notices";
import {
  deletionOutcome,
  isCreateStep,
  isDeletion,
  isImportStep,
  isRetainedStep,
  valueText,
  listVolumeChanges,
} from "./plan";
import { isReadFailure } from "./problems";

/** The name of the input that has the machine's name. */
const NAME_OF: { [T in ResourceType]?: ResourceProperty<T> } = {
  MicroVm: "name",
  K0sNode: "name",
  NixClosure: "name",
  Volume: "vm",
  NixosSystem: "host",
  Hypervisor: "host",
  HypervisorReboot: "host",
};

/** The resources of one machine. */
interface Parts {
  name: string;
  kind: PlannedMachine["kind"];
  host: string;
  /** One step for each type. Only volumes can have several. */
  steps: EngineStep[];
  urns: Set<string>;
}

interface Verdict {
  effect: MachineEffect;
  reason: string;
}

/** What the plan does to each VM and hypervisor, with the most serious effects first. */
export function listMachineEffects(
  log: PulumiLog,
  notices: RunNotices,
  isWhole: boolean,
): PlannedMachine[] {
  return [...partsOf(log).values()]
    .map((parts) => {
      const { name, kind, host } = parts;
      const { effect, reason } = verdictOf(parts, log, notices, isWhole);
      const packages = packagesOf(parts, notices);
      return { name, kind, host, effect, reason: summarizeError(reason), packages };
    })
    .sort((a, b) => RANK[a.effect] - RANK[b.effect] || (keyOf(a) < keyOf(b) ? -1 : 1));
}

const keyOf = ({ kind, name }: Pick<PlannedMachine, "kind" | "name">): string => `${kind} ${name}`;

/** The order in which a reviewer looks at effects. */
const RANK: Readonly<Record<MachineEffect, number>> = {
  blocked: 0,
  unknown: 1,
  remove: 2,
  reboot: 3,
  restart: 4,
  k0sRestart: 5,
  stop: 6,
  create: 7,
  import: 8,
  start: 9,
  live: 10,
  nextStart: 11,
  nothing: 12,
};

function partsOf({ steps, refreshes }: PulumiLog): Map<string, Parts> {
  const machines = new Map<string, Parts>();
  // A renamed resource was refreshed under its former URN.
  const former = new Set(
    steps.flatMap(({ urn, formerUrn }) => (formerUrn === urn ? [] : formerUrn)),
  );
  const read = refreshes.filter(({ urn }) => !former.has(urn));
  for (const step of [...steps, ...read]) {
    const type = ownResourceType(step);
    const input = type && NAME_OF[type];
    if (input === undefined) continue;
    const inputs = step.after?.inputs ?? step.before?.inputs ?? {};
    const name = valueText(inputs[input]);
    const host = valueText(inputs.host);
    const kind = input === "host" ? "hypervisor" : "VM";
    const key = keyOf({ kind, name });
    const parts = machines.get(key) ?? { name, kind, host, steps: [], urns: new Set() };
    machines.set(key, parts);
    parts.urns.add(step.urn);
    if (steps.includes(step)) parts.steps.push(step);
  }
  return machines;
}

function verdictOf(parts: Parts, log: PulumiLog, notices: RunNotices, isWhole: boolean): Verdict {
  const failed = log.diagnostics.find(
    ({ severity, urn }) => severity === "error" && parts.urns.has(urn),
  );
  const failures = notices.failures.filter(({ urn }) => parts.urns.has(urn));
  const unread = failures.find(isReadFailure);
  if (unread !== undefined) return { effect: "unknown", reason: unread.what };
  if (failed !== undefined) {
    const failure = failures.find(({ urn }) => urn === failed.urn);
    return { effect: "blocked", reason: failure?.what ?? failed.text };
  }
  // The reboot comes after the switch, and has the larger effect.
  const reboot = stepOf(parts, "HypervisorReboot");
  const plan = reboot && notices.plans.get(reboot.urn);
  if (plan?.effect === "reboot") return { effect: plan.effect, reason: plan.reason };
  const verdict = parts.kind === "VM" ? ofVm(parts, notices) : ofHypervisor(parts, notices);
  const isPlanned = isWhole || parts.steps.length >= parts.urns.size;
  if (verdict === undefined) return isWhole ? NOTHING : ENDED;
  return verdict.effect === "nothing" && !isPlanned ? ENDED : verdict;
}

const stepOf = ({ steps }: Parts, type: ResourceType): EngineStep | undefined =>
  steps.find((step) => isResource(step, type));

function ofVm(parts: Parts, notices: RunNotices): Verdict | undefined {
  const step = stepOf(parts, "MicroVm");
  if (step === undefined) return undefined;
  if (isCreateStep(step)) return created(step, parts, notices);
  const verdict = planned(step, notices);
  return withVolumes(
    verdict.effect === "nothing" ? (ofMember(parts, notices) ?? verdict) : verdict,
    parts,
  );
}

/** A host that gets or loses the key `system` is neither new nor removed. */
function ofHypervisor(parts: Parts, notices: RunNotices): Verdict | undefined {
  const host = stepOf(parts, "Hypervisor");
  const step = stepOf(parts, "NixosSystem") ?? host;
  if (step === undefined) return undefined;
  const stays = host !== undefined && !isCreateStep(host) && !isDeletion(host);
  if (stays && isDeletion(step)) return { effect: "nothing", reason: deletionOutcome(step).fate };
  return isCreateStep(step) && !stays ? created(step, parts, notices) : planned(step, notices);
}

/** The plan of a cluster member comes from its K0sNode, which changes the VM. */
function ofMember({ urns }: Parts, { plans }: RunNotices): Verdict | undefined {
  const urn = [...urns].find((one) => isResource({ urn: one }, "K0sNode") && plans.has(one));
  return urn === undefined ? undefined : plans.get(urn);
}

/**
 * Effects on a machine that runs already, shown instead of `create`. After the loss of the state,
 * the resources of a running VM are new. A new hypervisor always gets its system by a live switch.
 */
const ON_RUNNING: Readonly<Record<PlannedMachine["kind"], readonly MachineEffect[]>> = {
  VM: ["live", "k0sRestart", "stop", "restart"],
  hypervisor: ["reboot"],
};

function created({ urn, found, after }: EngineStep, parts: Parts, notices: RunNotices): Verdict {
  const plan = notices.plans.get(urn);
  const change = [plan, ofMember(parts, notices)].find(
    (one) => one !== undefined && ON_RUNNING[parts.kind].includes(one.effect),
  );
  if (change !== undefined) return { effect: change.effect, reason: change.reason };
  if (found === "kept") return { effect: "import", reason: "it is on the host already" };
  const input = (path: string): string => valueText(fieldAt(after?.inputs, path));
  const hardware = { vcpu: input("hardwareParts.vcpu"), memory: input("hardwareParts.memory") };
  const reason =
    parts.kind === "VM" ? vmHostAndSizeText(parts.host, input("address"), hardware) : plan?.reason;
  const isOnlyChecked = parts.kind === "hypervisor" && stepOf(parts, "NixosSystem") === undefined;
  const general = isOnlyChecked ? "it is checked, and keeps its system" : "it is new in the site";
  return { effect: "create", reason: reason ?? general };
}

const NOTHING: Verdict = { effect: "nothing", reason: "" };
const ENDED: Verdict = { effect: "unknown", reason: "the preview ended before this machine" };

function planned(step: EngineStep, notices: RunNotices): Verdict {
  const plan = notices.plans.get(step.urn);
  const isVm = isResource(step, "MicroVm");
  if (isDeletion(step)) {
    const reason =
      step.isForgotten === true || isRetainedStep(step)
        ? deletionOutcome(step).fate
        : "it is no longer in the site";
    return { effect: "remove", reason };
  }
  if (isImportStep(step)) return { effect: "import", reason: "it is taken over as it runs" };
  if (step.op === "same") return NOTHING;
  if (plan !== undefined) return { effect: plan.effect, reason: plan.reason };
  // The provider has no plan for the checks of a host: they never change it.
  if (!isVm) return NOTHING;
  return { effect: "unknown", reason: "it depends on values that a preview does not know" };
}

/** Adds volumes that grow. This needs no restart, but a reviewer should see it. */
function withVolumes(verdict: Verdict, { name, steps }: Parts): Verdict {
  if (["import", "remove"].includes(verdict.effect)) return verdict;
  const volumes = listVolumeChanges(steps).map(
    ({ volume, text }) => `volume ${volume.slice(name.length + 1)}: ${text}`,
  );
  const reason = [verdict.reason, ...volumes].filter((part) => part !== "").join("; ");
  return { ...verdict, reason };
}

function packagesOf({ urns }: Parts, { plans }: RunNotices): PackageChange[] {
  return [...urns].flatMap((urn) => plans.get(urn)?.packages ?? []);
}
