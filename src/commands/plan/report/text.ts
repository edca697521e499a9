/** The result of a preview on a terminal. */
import { isUserResourceUrn } from "../../../base/urn";
import { keepDeletedPvcRemedy, unretainedText } from "../../../pvcs/contract";
import { describePvcLoss } from "../../../contract/deletedPvcs";
import { fluxDataLossLines, fluxPlanLines, isFluxDeletion } from "../../../contract/fluxPlanText";
import { plannedEffectLines } from "../../../contract/planLines";
import type { MachineLine } from "../../../contract/planLines";
import { isComponentUrn } from "../../pulumi/urn";
import { safeLine } from "../../terminal/escape";
import type { Terminal } from "../../terminal/terminal";
import type { PlannedMachine, MachineEffect, PreviewModel, PlanProblem } from "../model";
import { isDeletion } from "../plan";
import type { RunInfo } from "./comment";
import { problemText } from "./failure";
import { allFluxChanges } from "./flux";
import { planHeadline } from "./headline";
import {
  formatResourceCounts,
  deletedResources,
  formatDeletion,
  keptDeletions,
  lostData,
  nonUrgentWarnings,
  urgentWarnings,
  nonDeletedVolumes,
  whyHostWasNotRead,
} from "./overview";
import { driftAsSiteKeys, groupWarningsByText } from "./sections";

/** Formats the plan for a terminal. The last line has the full hash, for `apply --hash`. */
export function formatPlanSummary(
  model: PreviewModel,
  { hash }: Pick<RunInfo, "hash">,
  terminal: Terminal,
): string {
  const paint: Paint = (style, text) => terminal.paint(style, text);
  const ofFlux = model.flux === undefined ? [] : fluxPlanLines(model.flux);
  const ofData = model.flux === undefined ? [] : fluxDataLossLines(model.flux);
  const losses = model.flux?.losses.length ?? 0;
  const urns = [...model.changes.map(({ urn }) => urn), ...model.unchanged];
  const lines = [
    paint(colorOf(model), [model.stack, planHeadline(model)].filter(Boolean).join(": ")),
    formatResourceCounts(model, urns.filter(isComponentUrn).length),
    ...model.problems.map((problem) => problemText(paint("red", "blocked"), problem)),
    ...ofData.map((line, index) => paint(index < losses ? "red" : "yellow", line)),
    ...(model.claimLosses ?? []).flatMap((loss) => [
      `${paint("red", "data lost")}: ${safeLine(describePvcLoss(loss), MAX_TEXT)}`,
      `  ${keepDeletedPvcRemedy(loss.name)}`,
    ]),
    ...model.unread.map((one) => {
      const isWarning = model.warnings.some(({ text }) => text.startsWith(one.text));
      const why = isWarning ? "" : whyHostWasNotRead(one, model.problems);
      const parts = [why, `unknown: ${safeLine(one.resources.join(", "))}`];
      const text = parts.filter((part) => part !== "").join("; ");
      return `${paint("yellow", "not read")} ${one.host || "in the cluster"}: ${text}`;
    }),
    ...deletedResources(model).map(
      (one) => `${paint(one.losesData ? "red" : "yellow", "delete")} ${formatDeletion(one)}`,
    ),
    ...keptDeletions(model).map((one) => `keep ${formatDeletion(one)}`),
    ...nonDeletedVolumes(model).map(
      ({ volume, text, losesData }) =>
        `${losesData ? paint("red", "data lost") : "volume"} ${volume}: ${safeLine(text)}`,
    ),
    ...warningLines(urgentWarnings(model), paint),
    ...plannedEffectLines(
      { ...model, machines: machineLines(model, paint) },
      { alert: (words) => paint("yellow", words), safe: (text) => safeLine(text, MAX_TEXT) },
    ),
    ...(model.newAddOns ?? []).map(({ name, text }) => `new add-on ${name}: ${safeLine(text)}`),
    ...ofFlux.slice(ofData.length),
    ...userResourceLines(model),
    ...(model.uncoveredClaims ? [safeLine(unretainedText(model.uncoveredClaims), MAX_TEXT)] : []),
    ...model.drift
      .filter(({ isConsequence }) => !isConsequence)
      .map((one) => {
        const { key, recorded, observed } = driftAsSiteKeys(one);
        const now = safeLine(observed) || "none";
        const values = recorded === "" ? `now ${now}` : `${safeLine(recorded)} -> ${now}`;
        return `${paint("yellow", "drift")} ${one.resource} ${key}: ${values}`;
      }),
    ...warningLines(nonUrgentWarnings(model), paint),
    ...(hash === "" ? [] : [`plan ${hash}`]),
  ];
  return lines.join("\n");
}

function colorOf(model: PreviewModel): "red" | "yellow" | "green" {
  if (!model.isWhole || lostData(model).length > 0) return "red";
  const { deletions, unread, flux } = model;
  const ofFlux = [
    allFluxChanges(flux).filter(isFluxDeletion),
    flux?.released ?? [],
    flux?.unread ?? [],
  ];
  const doubts = [deletions, unread, urgentWarnings(model), ...ofFlux];
  return doubts.some(({ length }) => length > 0) ? "yellow" : "green";
}

/** Names the changed inputs, without values. A deletion already has its line. */
function userResourceLines({ changes }: PreviewModel): string[] {
  return changes
    .filter((one) => isUserResourceUrn(one.urn) && !isDeletion(one))
    .filter(({ op }) => op !== "create-replacement")
    .map(({ op, resource, paths }) => {
      const inputs = paths.map(({ path }) => path).join(", ");
      return safeLine(`${op} ${resource}${inputs && `: ${inputs}`}`, MAX_TEXT);
    });
}

function warningLines(warnings: readonly PlanProblem[], paint: Paint): string[] {
  return [...groupWarningsByText(warnings)].map(
    ([text, resources]) =>
      `${paint("yellow", "warning")} ` +
      `${resources.map((resource) => resource || "Pulumi").join(", ")}: ${text}`,
  );
}

/** A list of Services or PVCs. */
const MAX_TEXT = 600;

type Paint = Terminal["paint"];

/** The effects that get a line. */
const WORDS: Partial<Record<MachineEffect, string>> = {
  create: "create",
  import: "import",
  start: "start",
  live: "live switch",
  nextStart: "update at next start",
  k0sRestart: "live switch",
  stop: "stop",
  restart: "restart",
  reboot: "reboot",
};

function machineLines({ machines }: PreviewModel, paint: Paint): MachineLine[] {
  return machines
    .filter(({ effect }) => effect in WORDS)
    .map((machine) => ({
      vm: machine.kind === "VM" ? machine.name : undefined,
      text: machineLine(machine, paint, true),
      withoutName: machineLine(machine, paint, false),
    }));
}

function machineLine(machine: PlannedMachine, paint: Paint, isNamed: boolean): string {
  const { name, kind, effect, reason } = machine;
  const isDown = ["k0sRestart", "stop", "restart", "reboot"].includes(effect);
  const isNewHost = kind === "hypervisor" && effect === "create";
  const words = isNewHost ? "use host" : (WORDS[effect] ?? effect);
  const what = (isDown ? paint("yellow", words) : words) + (isNamed ? ` ${name}` : "");
  return reason === "" ? what : `${what}: ${safeLine(reason)}`;
}
