/**
 * `Hypervisor`: checks whether a host can run VMs, claims it for the stack, and restores its
 * named networks. Its deletion can erase what the stack has left: onDestroy.ts.
 */
import { ownCommand } from "../../../contract/commands";
import { declaration, inputs } from "../../../contract/resources/hypervisor";
import type { Inputs, State, HostCheckResult } from "../../../contract/resources/hypervisor";
import { HOST_CHECK_NAMES } from "../../../contract/names";
import type { HostCheckMode, HostCheck } from "../../../contract/names";
import { ProviderError } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { Owner } from "../../../base/ownership";
import { describeStack } from "../../../base/urn";
import type { Context, ResourceDefinition } from "../../lifecycle/resource";
import { UNKNOWN_VALUE, toPropertyMap } from "../../../base/wire";
import { hypervisorNameField } from "../../../contract/resources/placement";
import { requireMachineId } from "../../../observation/machineId";
import { removeRecoveryRecordsFrom } from "../../../recovery/observation";
import { parseImportedInputs, notAnId } from "../shared/fields";
import { otherTenancies, recordedTakeovers } from "./hostRecords";
import {
  checkTenancyKind,
  refuseLeaseBlockingStack,
  refuseLeaseOverOldData,
} from "../../../temporaryClusters/provider";
import { describeDestroy, describeErasure, releaseOrEraseHost } from "./onDestroy";
import { shortageAtStart, collectHostDemand } from "./demand";
import { isFormerName } from "../shared/renamed";
import { refuseMovesToHost } from "../move/refusals";
import { memoryPeakWarning } from "./capacity";
import { refuseHeldVmAddresses } from "./heldAddresses";
import { explainForeignRemovals, explainStrayVolumes, refuseUnsafeRemovals } from "./leaving";
import { CHECK, checkLinksBeforeSwitch, physicalNicNames } from "./checks";
import {
  writeTenancy,
  tenancyDrift,
  tenancyState,
  refuseTakenHost,
  refuseEmptiedHost,
  warnOfSameClusterName,
} from "./tenancy";
import type { HostFinding } from "./checks";
import { findNetworkFaults } from "./networks";
import { portConflicts } from "./otherJobs";
import { hostNetworksToCheck, restoreHostNetworks } from "./restoreNetworks";
import { isVmStated, listTakenOverVms, requireTakeoverConsent } from "./takeover";
import { refuseRemovalOfOpenImage } from "../shared/replacedImages";
import { refusePciDevices } from "../shared/pciDevices";
import { refuseOldTwins } from "../../../observation/returnedHosts";
import { ownVms } from "../../../observation/stackRecords";

/** The input of the checks. `urn` distinguishes the tenancies of other stacks on a shared host. */
interface CheckInputs extends Inputs {
  urn: string;
}

/**
 * A temporary cluster that overfills the host would make these checks fail for the other stacks.
 */
function modeOf({ checks, copyOf }: Inputs, check: HostCheck): HostCheckMode {
  return copyOf !== undefined && ["memory", "disk"].includes(check) ? "require" : checks[check];
}

function findings(facts: HostFacts, wanted: CheckInputs, check: HostCheck): HostFinding[] {
  if (modeOf(wanted, check) === "off") return [];
  return CHECK[check](facts, { ...wanted, ...collectHostDemand(facts, wanted, wanted.urn) });
}

function stateOf(facts: HostFacts, wanted: Inputs, owner: Owner, before: State | undefined): State {
  const verdictOf = (check: HostCheck): HostCheckResult => {
    if (modeOf(wanted, check) === "off") return "off";
    const found = findings(facts, { ...wanted, urn: owner.urn }, check);
    return found.every(({ onlyWarns }) => onlyWarns === true) ? "ok" : "failed";
  };
  const networks = hostNetworksToCheck(wanted);
  return {
    machineId: facts.machineId,
    hostname: facts.hostname,
    ...(networks && { networkFaults: findNetworkFaults(facts, networks).all }),
    verdicts: Object.fromEntries(HOST_CHECK_NAMES.map((check) => [check, verdictOf(check)])),
    ...tenancyState(facts, owner, wanted, before),
  };
}

/** The findings of all checks with one mode: `bridge: br0 is down. Remedy: ip link set br0 up`. */
function report(facts: HostFacts, wanted: CheckInputs, which: HostCheckMode): string[] {
  return HOST_CHECK_NAMES.flatMap((check) =>
    findings(facts, wanted, check)
      .filter(({ onlyWarns }) => (onlyWarns === true ? "warn" : modeOf(wanted, check)) === which)
      .map((finding) => lineOf(check, finding)),
  );
}

const lineOf = (check: HostCheck, { what, remedy }: HostFinding): string =>
  `${check}: ${what}. Remedy: ${remedy}`;

/** The findings that block before the wanted system runs. */
function reportEarly(facts: HostFacts, wanted: Inputs): string[] {
  if (wanted.checks.bridge !== "require") return [];
  return checkLinksBeforeSwitch(facts, wanted).map((finding) => lineOf("bridge", finding));
}

/** The checks apply only after the wanted system runs, because it may provide what is missing. */
function isDue(facts: HostFacts, wanted: Inputs): boolean {
  return wanted.system === undefined || facts.system.current === wanted.system;
}

/**
 * Throws if the host cannot run the VMs of the site, for example because of a conflict with another
 * stack.
 */
function refuse(
  context: Context,
  wanted: Inputs,
  facts: HostFacts,
  recorded: State | undefined,
  before: Inputs | undefined,
): void {
  refuseTakenHost(context, wanted, facts, before);
  if (wanted.copyOf !== undefined) refuseLeaseBlockingStack(context.urn, wanted.host, facts);
  refuseEmptiedHost(context, wanted, facts, recorded);
  const failing = isDue(facts, wanted)
    ? report(facts, { ...wanted, urn: context.urn }, "require")
    : reportEarly(facts, wanted);
  if (failing.length === 0) return;
  throw new ProviderError(
    "checks",
    `${wanted.host} is not ready for VMs; nothing was changed:\n  - ${failing.join("\n  - ")}`,
  );
}

function requireDue(facts: HostFacts, wanted: Inputs): void {
  if (isDue(facts, wanted)) return;
  throw new ProviderError(
    "checks",
    `${wanted.host}: the host runs ${facts.system.current}, not ${wanted.system ?? ""}; ` +
      "the checks apply only after the switch",
    "Run up again.",
  );
}

/** Names of network cards and bonds, as systemd and the kernel choose them. */
const CARD = /^(en|eth|ib|bond|team)/;

/** Finds the bridge to the LAN. libvirt and containers may have other bridges. */
function requireUplink(facts: HostFacts, id: string): Pick<Inputs, "bridge" | "nic"> {
  const all = [...(facts.bridges ?? [])].flatMap(([bridge, { ports }]) =>
    ports.map((nic) => ({ bridge, nic })),
  );
  const uplink = all.find(({ nic }) => CARD.test(nic)) ?? all[0];
  if (uplink !== undefined) return uplink;
  throw new ProviderError(
    "foreign",
    `${id} cannot be imported as it is: it has no bridge with a card as its port`,
    "Remove the import: the next up adopts the hypervisor.",
  );
}

/** The VMs of the stack on the host that these inputs lack. */
function strayVms({ urn }: Context, wanted: Inputs, facts: HostFacts): string[] {
  return ownVms(facts, urn).filter((vm) => !isVmStated(wanted, vm));
}

async function explainStrayVms(context: Context, wanted: Inputs): Promise<string | undefined> {
  const left = strayVms(context, wanted, await context.pool.get(wanted.host).read(context));
  if (left.length === 0) return undefined;
  return (
    `${wanted.host}: this host has VMs of this stack that the site does not assign to it: ` +
    `${left.join(", ")}. They are not changed. To remove them, add them to the site, run up, ` +
    "remove them from the site, and run up again"
  );
}

/**
 * Tells what the host has besides the recorded inputs, and what a destroy erases. Only for a
 * refresh. Those inputs can be older than the site. After a failed run, they can also be ahead of
 * the rest of the state. So only `status` knows whether the state lacks something.
 */
async function tellOfData(context: Context, wanted: Inputs, facts: HostFacts): Promise<void> {
  const vms = strayVms(context, wanted, facts);
  if (vms.length > 0) {
    context.log.warning(
      context.urn,
      `${wanted.host}: the last up did not assign these VMs to this host, but it has them: ` +
        `${vms.join(", ")}. An up keeps those that the site has there. To see whether one is ` +
        `left over, run: ${ownCommand("status")}`,
    );
  }
  const volumes = explainStrayVolumes(facts, wanted, context);
  if (volumes !== undefined) context.log.info(context.urn, volumes);
  const fate = await describeDestroy(context, wanted, facts);
  if (fate !== undefined) context.log.info(context.urn, fate);
}

function explainRename(wanted: Inputs, before: Inputs | undefined): string | undefined {
  return before !== undefined && before.host === wanted.renamedFrom
    ? `${wanted.host}: renamed from ${before.host}: on the host only its record changes`
    : undefined;
}

function explainNetworks({ host }: Inputs, state: State | undefined): string | undefined {
  const faults = state?.networkFaults ?? [];
  return faults.length === 0
    ? undefined
    : `${host}: its networks are restored: ${faults.join("; ")}`;
}

function settled(wanted: Inputs, _state: State, before: Inputs | undefined): (keyof Inputs)[] {
  const names: (keyof Inputs)[] = [];
  if (wanted.lease === undefined) names.push("lease", "leaseHolderSha256", "leaseExpires");
  // The state of an older release lacks the virtual IP, and only a tenancy with a range has it.
  if (before?.virtualIp === undefined && !wanted.serviceAddresses) names.push("virtualIp");
  return names;
}

export const hypervisorResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 120,
  immutable: { host: "If the machine was renamed, set renamedFrom to its old name." },
  formerName: ({ renamedFrom }) => renamedFrom,
  recordedName: ({ host }) => host,
  isRenamed: isFormerName,
  incidental: ["renamedFrom", "renamedVms", "movedVms", "stoppedVms", "memoryLimitMiB"],
  settled,
  check: checkTenancyKind,
  mirrored: [],
  // The tenancy on the host still has the old inputs.
  skipped: { ownership: "altered" },
  id: (wanted) => wanted.host,

  drift(wanted, state) {
    const failed = HOST_CHECK_NAMES.filter(
      (check) => modeOf(wanted, check) === "require" && state.verdicts[check] === "failed",
    );
    const ofNetworks = state.networkFaults?.length ? ["networkFaults"] : [];
    return [...failed.map((check) => `verdicts.${check}`), ...ofNetworks, ...tenancyDrift(state)];
  },

  predict(wanted, state) {
    const before =
      state === undefined
        ? { machineId: UNKNOWN_VALUE, hostname: UNKNOWN_VALUE, verdicts: UNKNOWN_VALUE }
        : toPropertyMap(state);
    const verdicts = wanted.system === undefined ? before["verdicts"] : UNKNOWN_VALUE;
    const restored = hostNetworksToCheck(wanted) && { networkFaults: [] };
    return { ...before, verdicts: verdicts ?? UNKNOWN_VALUE, ...restored, ownership: "owned" };
  },

  explain: (context, { isNew, inputs, before, observed }) =>
    isNew
      ? explainStrayVms(context, inputs)
      : (explainRename(inputs, before) ?? explainNetworks(inputs, observed)),

  async observe(context, wanted, recorded, before) {
    const facts = await context.pool.get(wanted.host).read(context);
    if (recorded !== undefined) requireMachineId(facts, wanted.host, recorded.machineId);
    context.pool.registerMachine(wanted.host, facts.machineId);
    const failing = report(facts, { ...wanted, urn: context.urn }, "warn");
    for (const line of [...failing, ...portConflicts(facts, hostNetworksToCheck(wanted) ?? [])]) {
      context.log.warning(context.urn, `${wanted.host}: ${line}`);
    }
    warnOfSameClusterName(context, wanted, facts, before);
    if (recorded !== undefined && before === undefined) await tellOfData(context, wanted, facts);
    return stateOf(facts, wanted, context, recorded);
  },

  async refuse(context, wanted, _observed, recorded, before) {
    const facts = await context.pool.get(wanted.host).read(context);
    if (wanted.copyOf !== undefined) await refuseLeaseOverOldData(context, wanted, facts, before);
    refuse(context, wanted, facts, recorded, before);
    if (recorded === undefined) {
      await refuseOldTwins(context, wanted.host, facts, strayVms(context, wanted, facts));
      requireTakeoverConsent(context, wanted, facts);
    }
    // A preview does not call the provider for the removal of a VM.
    const isRemoved = (vm: string): boolean => !wanted.wants.some(({ name }) => name === vm);
    refuseRemovalOfOpenImage(wanted.host, facts, context.urn, isRemoved);
    await refuseMovesToHost(context, wanted, before);
    await refuseHeldVmAddresses(context, wanted, before);
    await refuseNewDevices(context, wanted, facts, before);
  },

  async foresee(context, { inputs: wanted, before }) {
    if (wanted.erase !== undefined && before?.erase === undefined) {
      const erasure = await describeErasure(context, wanted);
      context.log.warning(context.urn, `${wanted.host}: onDestroy becomes erase: ${erasure}`);
    }
    if (before === undefined) return;
    const facts = await context.pool.get(wanted.host).read(context);
    refuseUnsafeRemovals(facts, wanted, before, context);
    for (const text of explainForeignRemovals(facts, wanted, before, context)) {
      context.log.warning(context.urn, text);
    }
    const shortage = shortageAtStart(facts, wanted, context.urn);
    if (shortage !== undefined) {
      const what = `to start again, the cluster needs less memory or \`reserve\`: ${shortage}`;
      context.log.warning(context.urn, `${wanted.host}: ${what}`);
    }
    const { others } = collectHostDemand(facts, wanted, context.urn);
    const peak = memoryPeakWarning(facts, wanted, before.wants, others);
    if (peak !== undefined) context.log.warning(context.urn, `${wanted.host}: ${peak}`);
  },

  owned: (state) => state.ownership === "owned",

  async converge(context, wanted, _observed, recorded, before) {
    // The tenancy that a killed `up` has left can name an earlier holder.
    const lease = wanted.lease ?? (before === undefined ? "" : undefined);
    const hadErase = before?.erase !== undefined;
    const found = await context.pool.get(wanted.host).read(context);
    const isTakeover =
      recorded === undefined && listTakenOverVms(context, wanted, found).length > 0;
    const takeovers = recordedTakeovers(found, context.urn) + (isTakeover ? 1 : 0);
    const tenancy = { ...wanted, lease, hadErase, takeovers };
    const claimed = await writeTenancy(context, tenancy, (facts) => {
      refuse(context, wanted, facts, recorded, before);
      requireDue(facts, wanted);
    });
    return stateOf(await restoreHostNetworks(context, wanted, claimed), wanted, context, recorded);
  },

  async remove(context, wanted, recorded) {
    const facts = await context.pool.get(wanted.host).read(context);
    await releaseOrEraseHost(context, wanted, recorded);
    // The steps of an abandoned recovery must not act on the next cluster of this stack.
    await removeRecoveryRecordsFrom(context, wanted.host, facts);
  },

  async find(context, id) {
    if (!hypervisorNameField.safeParse(id).success) throw notAnId(id, "the hypervisor's name");
    const facts = await context.pool.get(id).read(context);
    const wanted = parseImportedInputs(inputs, { host: id, ...requireUplink(facts, id) }, id);
    return { inputs: wanted, state: stateOf(facts, wanted, context, undefined) };
  },
};

/**
 * Checks the PCI devices that the site newly gives to VMs against those of all other VMs. A device
 * that a VM has already is checked before its start, and blocks no other VM.
 */
async function refuseNewDevices(
  context: Context,
  wanted: Inputs,
  facts: HostFacts,
  before: Inputs | undefined,
): Promise<void> {
  const { host, shared, wants, renamedVms } = wanted;
  const had = new Map(before?.wants.map(({ name, pciDevices }) => [name, String(pciDevices)]));
  const changed = wants
    .filter(({ name, pciDevices }) => pciDevices && had.get(name) !== String(pciDevices))
    .map((vm) => ({ ...vm, renamedFrom: renamedVms[vm.name] }));
  if (changed.length === 0) return;
  const theirs = (shared ? otherTenancies(host, facts, context.urn) : []).flatMap(({ urn, vms }) =>
    vms.map((vm) => ({ ...vm, name: `${vm.name} of ${describeStack(urn)}` })),
  );
  await refusePciDevices(context, host, changed, {
    nics: physicalNicNames(wanted),
    users: [...wants, ...theirs],
  });
}
