/**
 * `NixosSystem`: the host's own system. A new login must confirm a switch, or it is rolled back.
 */
import { declaration } from "../../../contract/resources/nixosSystem";
import { ProviderError } from "../../../base/errors";
import { AFTER_STACK_RENAME, ownNameOf, refuseOthers } from "../../../base/ownership";
import type { Context, Resource } from "../../lifecycle/resource";
import { UNKNOWN } from "../../../base/wire";
import type { ValueMap } from "../../../base/wire";
import { bring, buildHere } from "../shared/closures";
import { requireMachine } from "../shared/fields";
import { refuseObstacles } from "../shared/obstacles";
import { isFormerName, renameHint } from "../shared/renamed";
import { refuseOtherClaims } from "../hypervisor/claim";
import { refuseLockOut } from "./access";
import { confirmBoot, rebootSystem, settleFailedBoot } from "./boot";
import { explainSystem, needsReboot, planSystem } from "./explain";
import { refuseOtherBus, refuseReboot } from "./refusals";
import { inHostSlot, makeDefault, run, switchSystem } from "./switch";
import type { SwitchTask } from "./switch";
import { nextStep, stateOf } from "./state";
import type { Inputs, State } from "./state";

/** Runs steps until nothing is left to do. Each step returns the facts of the host after it. */
async function runSteps(task: SwitchTask): Promise<State> {
  const { context, wanted, target } = task;
  let facts = await target.read(context);
  let isBuilt = false;
  for (;;) {
    const state = stateOf(facts, context, wanted);
    const step = nextStep(facts, wanted, state.ownership === "owned");
    if (step === "reboot") refuseReboot(context, wanted, facts);
    if (!isBuilt && (step === "switch" || step === "reboot")) {
      await buildVms(task);
      isBuilt = true;
    }
    switch (step) {
      case "switch":
        if (state.toplevel !== wanted.toplevel) await bringSystem(task);
        facts = await inHostSlot(task, () => switchSystem(task));
        break;
      case "reboot":
        facts = await inHostSlot(task, async () => rebootSystem(task, await target.read(context)));
        break;
      case "confirm":
        facts = await confirmBoot(task);
        break;
      case "settle":
        return settleFailedBoot(task);
      case "default":
        facts = await makeDefault(task);
        break;
      case "done":
        return state;
    }
  }
}

/** Builds the VMs first, so that a failing build is found before a reboot. */
async function buildVms({ context, wanted }: SwitchTask): Promise<void> {
  if (wanted.build === "host" || wanted.vmDerivations.length === 0) return;
  const { host, buildTimeoutSeconds: seconds } = wanted;
  const to = { host, seconds, name: `the VMs of ${host}` };
  await buildHere(context, to, wanted.vmDerivations);
}

/**
 * Runs before the host's turn, so that other hosts do not wait for a build or a failed build. Its
 * turn may come hours later, so a GC root keeps the system on the host.
 */
async function bringSystem(task: SwitchTask): Promise<void> {
  const { context, wanted } = task;
  const { host, build, drvPath, toplevel: outPath, buildTimeoutSeconds: seconds } = wanted;
  const name = `the system of ${host}`;
  const to = { host, build, seconds, name, machineId: task.machineId, key: "host.system" };
  const copied = build === "operator" ? outPath : drvPath;
  const parameters = { copied, build_seconds: String(seconds) };
  await bring(context, to, [{ drvPath, outPath }], () =>
    run(task, "system-build", parameters, seconds),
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
function bootOf({ rebootPolicy, toplevel }: Inputs, state: State | undefined): ValueMap {
  if (rebootPolicy === "afterDrain") return { booted: "", rebootRequired: false };
  const rebootRequired = state?.toplevel === toplevel ? state.rebootRequired : UNKNOWN;
  return { booted: state?.booted ?? UNKNOWN, rebootRequired };
}

export const nixosSystem: Resource<Inputs, State> = {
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
    machineId: state?.machineId ?? UNKNOWN,
    toplevel: wanted.toplevel,
    profile: wanted.toplevel,
    ...bootOf(wanted, state),
    status: "ready",
    rolledBack: "",
    ownership: "owned",
  }),

  explain: (_context, { inputs, observed, before }) => explainSystem(inputs, observed, before),

  plan: planSystem,

  async observe(context, wanted, recorded) {
    const facts = await context.pool.get(wanted.host).read(context);
    if (recorded !== undefined) requireMachine(facts, wanted.host, recorded.machineId);
    const state = stateOf(facts, context, wanted);
    tell(context, wanted, state);
    return state;
  },

  async refuse(context, wanted, observed, _recorded, before) {
    if (observed === undefined) return;
    const former = ownNameOf(observed.ownership, context.urn);
    refuseOthers(
      observed.ownership,
      `${wanted.host}: its NixOS system`,
      former === undefined
        ? `Remove \`system\` from the hypervisor in one of the two sites. ${AFTER_STACK_RENAME}`
        : renameHint(wanted.host, former),
    );
    const { pool } = context;
    pool.newSystems.set(pool.nameOf(wanted.host), wanted.toplevel);
    const facts = await pool.get(wanted.host).read(context);
    refuseOtherClaims(context, wanted, facts);
    if (observed.toplevel === "") {
      throw new ProviderError(
        "foreign",
        `${wanted.host}: there is no /run/current-system: the host does not run NixOS`,
        "Install NixOS on the host first, or remove `system` from the hypervisor.",
      );
    }
    if (wanted.rebootPolicy === "ifRequired" && needsReboot(wanted, observed, before) === true) {
      refuseReboot(context, wanted, facts);
    }
    refuseOtherBus(wanted, facts);
    await refuseLockOut(context, wanted, facts);
  },

  async foresee(context, { inputs: wanted, observed, before }) {
    if (wanted.rebootPolicy !== "ifRequired" || observed === undefined) return;
    if (needsReboot(wanted, observed, before) !== true) return;
    await refuseObstacles(context, wanted.host, "its reboot", [`boot:${wanted.toplevel}`]);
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
