/**
 * `NixosSystem`: the host's own system. A new login must confirm a switch, or it is rolled back.
 *
 * An open connection proves nothing, because it survives a broken sshd.
 * - The activation is `test`. The profile and the boot loader change after the confirmation, so any
 *   crash before it ends in the previous system.
 * - Before a reboot, the host switches live, to find errors before VMs stop. It then boots the new
 *   system once (`bootctl set-oneshot`). A hang without a panic needs a hardware watchdog.
 * - Hosts change one at a time, and none after a failure, because a bad system breaks similar
 *   hosts. A queue does this: in a chain of dependencies, one unreachable host would block all
 *   later ones.
 * - With `build: operator`, runners are built before the switch, so no VM stops for a broken site.
 */
import { declaration } from "../../../contract/resources/nixosSystem";
import { ProviderError } from "../../../base/errors";
import { STACK_RENAME_HINT, ownerNameInStack, refuseOtherOwners } from "../../../base/ownership";
import type { Context, ResourceDefinition } from "../../lifecycle/resource";
import { UNKNOWN_VALUE } from "../../../base/wire";
import type { WireMap } from "../../../base/wire";
import { requireMachineId } from "../../../observation/machineId";
import { deliverClosures, buildClosuresLocally } from "../shared/closures";
import { refuseHostObstacles } from "../shared/obstacles";
import { isFormerName, renameHint } from "../shared/renamed";
import { refuseOtherStacksHost } from "../hypervisor/tenancy";
import { refuseSshLockOut } from "./access";
import { confirmTrialBoot, rebootToTrial, settleFailedBoot } from "./boot";
import { systemChangeText, needsReboot, planSystemChange } from "./explain";
import { refuseDbusChange, refuseUnsafeReboot } from "./refusals";
import { inHostSlot, makeBootDefault, runSystemScript, switchHostSystem } from "./switch";
import type { SystemSwitchTask } from "./switch";
import { nextSystemStep, nixosSystemState } from "./state";
import type { Inputs, State } from "./state";

/** Runs steps until nothing is left to do. Each step returns the facts of the host after it. */
async function runSteps(task: SystemSwitchTask): Promise<State> {
  const { context, wanted, target } = task;
  let facts = await target.read(context);
  let isBuilt = false;
  for (;;) {
    const state = nixosSystemState(facts, context, wanted);
    const step = nextSystemStep(facts, wanted, state.ownership === "owned");
    if (step === "reboot") refuseUnsafeReboot(context, wanted, facts);
    if (!isBuilt && (step === "switch" || step === "reboot")) {
      await buildVms(task);
      isBuilt = true;
    }
    switch (step) {
      case "switch":
        if (state.toplevel !== wanted.toplevel) await bringSystem(task);
        facts = await inHostSlot(task, () => switchHostSystem(task));
        break;
      case "reboot":
        facts = await inHostSlot(task, async () => rebootToTrial(task, await target.read(context)));
        break;
      case "confirm":
        facts = await confirmTrialBoot(task);
        break;
      case "settle":
        return settleFailedBoot(task);
      case "default":
        facts = await makeBootDefault(task);
        break;
      case "done":
        return state;
    }
  }
}

/** Builds the VMs first, so that a failing build is found before a reboot. */
async function buildVms({ context, wanted }: SystemSwitchTask): Promise<void> {
  if (wanted.build === "host" || wanted.vmDerivations.length === 0) return;
  const { host, buildTimeoutSeconds: seconds } = wanted;
  const to = { host, seconds, name: `the VMs of ${host}` };
  await buildClosuresLocally(context, to, wanted.vmDerivations);
}

/**
 * Runs before the host's turn, so that other hosts do not wait for a build or a failed build. Its
 * turn may come hours later, so a GC root keeps the system on the host.
 */
async function bringSystem(task: SystemSwitchTask): Promise<void> {
  const { context, wanted } = task;
  const { host, build, drvPath, toplevel: outPath, buildTimeoutSeconds: seconds } = wanted;
  const name = `the system of ${host}`;
  const to = { host, build, seconds, name, machineId: task.machineId, key: "host.system" };
  const copied = build === "operator" ? outPath : drvPath;
  const parameters = { copied, build_seconds: String(seconds) };
  await deliverClosures(context, to, [{ drvPath, outPath }], () =>
    runSystemScript(task, "system-build", parameters, seconds),
  );
}

function tell(context: Context, wanted: Inputs, state: State): void {
  const rolledBack = state.rolledBack;
  if (rolledBack !== "") {
    context.log.warning(
      context.urn,
      `${wanted.host}: the switch to ${rolledBack} failed and was rolled back`,
    );
  }
  if (state.rebootRequired && wanted.rebootPolicy === "never") {
    context.log.warning(
      context.urn,
      `${wanted.host}: reboot required: ` +
        `the booted kernel, initrd or kernel modules differ from the system ${state.toplevel}`,
    );
  }
}

/** What a preview knows of the boot after the update. */
function bootOf({ rebootPolicy, toplevel }: Inputs, state: State | undefined): WireMap {
  if (rebootPolicy === "afterDrain") return { booted: "", rebootRequired: false };
  const rebootRequired = state?.toplevel === toplevel ? state.rebootRequired : UNKNOWN_VALUE;
  return { booted: state?.booted ?? UNKNOWN_VALUE, rebootRequired };
}

export const nixosSystemResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  // The inputs limit each step.
  timeoutSeconds: 3600,
  immutable: { host: "If the machine was renamed, set renamedFrom to its old name." },
  formerName: ({ renamedFrom }) => renamedFrom,
  recordedName: ({ host }) => host,
  isRenamed: isFormerName,
  incidental: [
    "renamedFrom",
    "drvPath",
    "shared",
    "build",
    "switchTimeoutSeconds",
    "confirmTimeoutSeconds",
    "bootTimeoutSeconds",
    "buildTimeoutSeconds",
    "stopOrder",
    "vmDerivations",
    "packages",
    "bootHash",
    "bus",
    "access",
  ],
  mirrored: ["toplevel"],
  id: (wanted) => wanted.host,

  drift(wanted, state) {
    return [
      ...(state.ownership === "owned" ? [] : ["ownership"]),
      ...(state.status === "ready" ? [] : ["status"]),
      ...(state.profile === wanted.toplevel ? [] : ["profile"]),
      ...(state.rebootRequired && wanted.rebootPolicy === "ifRequired" ? ["rebootRequired"] : []),
    ];
  },

  predict: (wanted, state) => ({
    machineId: state?.machineId ?? UNKNOWN_VALUE,
    toplevel: wanted.toplevel,
    profile: wanted.toplevel,
    ...bootOf(wanted, state),
    status: "ready",
    rolledBack: "",
    ownership: "owned",
  }),

  explain: (_context, { inputs, observed, before }) => systemChangeText(inputs, observed, before),

  plan: planSystemChange,

  async observe(context, wanted, recorded) {
    const facts = await context.pool.get(wanted.host).read(context);
    if (recorded !== undefined) requireMachineId(facts, wanted.host, recorded.machineId);
    const state = nixosSystemState(facts, context, wanted);
    tell(context, wanted, state);
    return state;
  },

  async refuse(context, wanted, observed, _recorded, before) {
    if (observed === undefined) return;
    const former = ownerNameInStack(observed.ownership, context.urn);
    refuseOtherOwners(
      observed.ownership,
      `${wanted.host}: its NixOS system`,
      former === undefined
        ? `Remove \`system\` from the hypervisor in one of the two sites. ${STACK_RENAME_HINT}`
        : renameHint(wanted.host, former),
    );
    const { pool } = context;
    pool.newSystems.set(pool.nameOf(wanted.host), wanted.toplevel);
    const facts = await pool.get(wanted.host).read(context);
    refuseOtherStacksHost(context, wanted, facts);
    if (observed.toplevel === "") {
      throw new ProviderError(
        "foreign",
        `${wanted.host}: there is no /run/current-system: the host does not run NixOS`,
        "Install NixOS on the host first, or remove `system` from the hypervisor.",
      );
    }
    if (wanted.rebootPolicy === "ifRequired" && needsReboot(wanted, observed, before) === true) {
      refuseUnsafeReboot(context, wanted, facts);
    }
    refuseDbusChange(wanted, facts);
    await refuseSshLockOut(context, wanted, facts);
  },

  async foresee(context, { inputs: wanted, observed, before }) {
    if (wanted.rebootPolicy !== "ifRequired" || observed === undefined) return;
    if (needsReboot(wanted, observed, before) !== true) return;
    await refuseHostObstacles(context, wanted.host, "its reboot", [`boot:${wanted.toplevel}`]);
  },

  owned: (state) => state.ownership === "owned",

  async converge(context, wanted, observed, recorded) {
    const target = context.pool.get(wanted.host);
    const { machineId } = recorded ?? observed ?? (await target.read(context));
    const state = await runSteps({ context, wanted, machineId, target });
    tell(context, wanted, state);
    return state;
  },

  async remove(context, wanted, state) {
    const target = context.pool.get(wanted.host);
    const machineId = state?.machineId ?? (await target.read(context)).machineId;
    const parameters = { switch_seconds: String(wanted.switchTimeoutSeconds) };
    const seconds = wanted.switchTimeoutSeconds;
    await target.operate(context, { script: "system-remove", machineId, parameters, seconds });
  },
};
