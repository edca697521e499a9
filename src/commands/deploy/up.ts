/** `pulumi-microvm up`: shows the plan, asks, and runs `pulumi up`. */
import type { PlannedEffects } from "../../observation/judge/compare";
import { withLockCleanup } from "../lock/jobLock";
import type { EngineTarget } from "../pulumi/engine";
import { withSharedLogins } from "../stack/sharedLogins";
import { EXIT } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import type { Terminal } from "../terminal/terminal";
import { withObjectAdoption } from "./adoption";
import { deploySite, isPlanEmpty, showPlan } from "./deploy";
import type { PlanConsent, WholePlan } from "./deploy";
import { listPlannedEffects } from "./effects";
import { askForConsent, askToApplyPlan } from "./questions";
import { endStoppedUp, endUp } from "./result";

interface UpFlags extends EngineTarget {
  yes: boolean;
  takeOver?: boolean;
  /** Another command goes on afterwards. It gets the effects of the plan for its own ending. */
  asStep?: (planned: PlannedEffects) => void;
}

export function upCommand(
  terminal: Terminal,
  flags: UpFlags,
  args: readonly string[],
): Promise<ExitCode> {
  if (flags.takeOver !== true) return withSharedLogins(() => deployAndEnd(terminal, flags, args));
  return withObjectAdoption(terminal, { ...flags, args }, (settings, check) =>
    deployAndEnd(terminal, { ...flags, settings }, args, check),
  );
}

async function deployAndEnd(
  terminal: Terminal,
  flags: UpFlags,
  args: readonly string[],
  check?: (plan: WholePlan) => void,
): Promise<ExitCode> {
  const { asStep } = flags;
  const isStep = asStep !== undefined;
  const getConsent = async (plan: WholePlan): Promise<PlanConsent> => {
    showPlan(terminal, plan);
    check?.(plan);
    if (!(await askForConsent(terminal, plan, flags))) return "declined";
    if (flags.yes || isPlanEmpty(plan)) return plan.confirmation;
    return (await askToApplyPlan(terminal, plan, "Pass --yes.")) ? plan.confirmation : "declined";
  };
  const outcome = await withLockCleanup(flags, (onStart) =>
    deploySite(terminal, { ...flags, args, command: "up", getConsent, isStep, onStart }),
  );
  if (outcome.state !== "deployed") return endStoppedUp(terminal, outcome, isStep);
  if (asStep === undefined) return endUp(terminal, { ...outcome, flags });
  asStep(listPlannedEffects(outcome.plan));
  return EXIT.done;
}
