/** The result of a preview on a terminal. */
import { fluxDataLines, fluxPlanLines, isFluxDeletion } from "../../contract/fluxPlanText";
import { outageLines } from "../../contract/outages";
import type { Machine, MachineEffect, PreviewModel, Problem } from "../preview/model";
import type { Terminal } from "../terminal";
import { clusterLines } from "./cluster";
import type { RunInfo } from "./comment";
import { oneLine } from "./escape";
import { problemText } from "./failure";
import { fluxChanges } from "./flux";
import { headline } from "./headline";
import {
  countsText,
  deleted,
  fateLine,
  kept,
  lostData,
  otherWarnings,
  urgentWarnings,
  volumesThatStay,
  whyUnread,
} from "./overview";
import { driftInSiteWords, resourcesByWarning } from "./sections";
import { uncoveredText } from "./volumes";

/** Formats the plan for a terminal. The last line has the full hash, for `apply --hash`. */
export function textSummary(
  model: PreviewModel,
  { hash }: Pick<RunInfo, "hash">,
  terminal: Terminal,
): string {
  const paint: Paint = (style, text) => terminal.paint(style, text);
  const ofFlux = model.flux === undefined ? [] : fluxPlanLines(model.flux);
  const ofData = model.flux === undefined ? [] : fluxDataLines(model.flux);
  const losses = model.flux?.losses.length ?? 0;
  const lines = [
    paint(colorOf(model), `${model.stack}: ${headline(model)}`),
    countsText(model),
    ...model.problems.map((problem) => problemText(paint("red", "blocked"), problem)),
    ...ofData.map((line, index) => paint(index < losses ? "red" : "yellow", line)),
    ...model.unread.map((one) => {
      const isWarning = model.warnings.some(({ text }) => text.startsWith(one.text));
      const why = isWarning ? "" : whyUnread(one, model.problems);
      const parts = [why, `unknown: ${oneLine(one.resources.join(", "))}`];
      const text = parts.filter((part) => part !== "").join("; ");
      return `${paint("yellow", "not read")} ${one.host}: ${text}`;
    }),
    ...deleted(model).map(
      (one) => `${paint(one.losesData ? "red" : "yellow", "delete")} ${fateLine(one)}`,
    ),
    ...kept(model).map((one) => `keep ${fateLine(one)}`),
    ...volumesThatStay(model).map(
      ({ volume, text, losesData }) =>
        `${losesData ? paint("red", "data lost") : "volume"} ${volume}: ${oneLine(text)}`,
    ),
    ...warningLines(urgentWarnings(model), paint),
    ...machineLines(model, paint),
    ...outageLines(model.unreachableServices ?? []).map(
      (line) => `${paint("yellow", "can be unreachable")} ${oneLine(line, MAX_TEXT)}`,
    ),
    ...(model.newAddOns ?? []).map(({ name, text }) => `new add-on ${name}: ${oneLine(text)}`),
    ...ofFlux.slice(ofData.length),
    ...(model.uncoveredClaims ? [oneLine(uncoveredText(model.uncoveredClaims), MAX_TEXT)] : []),
    ...model.drift
      .filter(({ isConsequence }) => !isConsequence)
      .map((one) => {
        const { key, recorded, observed } = driftInSiteWords(one);
        const values = `${oneLine(recorded)} -> ${oneLine(observed)}`;
        return `${paint("yellow", "drift")} ${one.resource} ${key}: ${values}`;
      }),
    ...warningLines(otherWarnings(model), paint),
    ...(hash === "" ? [] : [`plan ${hash}`]),
  ];
  return lines.join("\n");
}

function colorOf(model: PreviewModel): "red" | "yellow" | "green" {
  if (!model.isWhole || lostData(model).length > 0) return "red";
  const { deletions, unread, flux } = model;
  const ofFlux = [
    fluxChanges(flux).filter(isFluxDeletion),
    flux?.released ?? [],
    flux?.unread ?? [],
  ];
  const doubts = [deletions, unread, urgentWarnings(model), ...ofFlux];
  return doubts.some(({ length }) => length > 0) ? "yellow" : "green";
}

function warningLines(warnings: readonly Problem[], paint: Paint): string[] {
  return [...resourcesByWarning(warnings)].map(
    ([text, resources]) =>
      `${paint("yellow", "warning")} ` +
      `${resources.map((resource) => resource || "Pulumi").join(", ")}: ${text}`,
  );
}

/** A list of Services or claims. */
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

/** Each machine once: a member below its last step of the cluster, and then the others. */
function machineLines({ machines, cluster }: PreviewModel, paint: Paint): string[] {
  const shown = machines.filter(({ effect }) => effect in WORDS);
  const stepOf = ({ kind, name }: Machine) =>
    cluster?.steps.findLast(({ names }) => kind === "VM" && names.includes(name));
  const ofMembers = clusterLines(cluster, (step) =>
    shown
      .filter((machine) => stepOf(machine) === step)
      .map((machine) => machineLine(machine, paint, step.names.length > 1)),
  );
  const others = shown.filter((machine) => stepOf(machine) === undefined);
  return [...ofMembers, ...others.map((machine) => machineLine(machine, paint, true))];
}

function machineLine(machine: Machine, paint: Paint, isNamed: boolean): string {
  const { name, kind, effect, reason } = machine;
  const isDown = ["k0sRestart", "stop", "restart", "reboot"].includes(effect);
  const isNewHost = kind === "hypervisor" && effect === "create";
  const words = isNewHost ? "use host" : (WORDS[effect] ?? effect);
  const what = (isDown ? paint("yellow", words) : words) + (isNamed ? ` ${name}` : "");
  return reason === "" ? what : `${what}: ${oneLine(reason)}`;
}
