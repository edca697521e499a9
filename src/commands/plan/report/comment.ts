/**
 * The comment on a pull request. The most important parts come first, so that a review takes only a
 * minute.
 */
import { addTargetToCommands } from "../../../base/advice";
import { withoutCommandMarks } from "../../../contract/commands";
import { MAX_FLUX_CHANGES_SHOWN } from "../../../contract/fluxPlanText";
import type { StackFinding } from "../../status/findings/finding";
import { countFindings } from "../../status/findingsText";
import { unretainedText } from "../../../pvcs/contract";
import { restoreEngineMarks } from "../../terminal/advice";
import { code, markdownLink } from "../../terminal/escape";
import type { PreviewModel } from "../model";
import { clusterStepsSection } from "./cluster";
import { MAX_COMMENT_BYTES, fit } from "./cut";
import type { CutBlock } from "./cut";
import { findingsSection } from "./findings";
import { fluxPlanTable, fluxPlanGapsSection, lastFluxDeletionRow } from "./flux";
import { planHeadline } from "./headline";
import { nonUrgentWarnings, renderPlanOverview, urgentWarnings } from "./overview";
import {
  changeDetailsBlock,
  driftTable,
  hostLossTable,
  machineEffectsTable,
  problemsSection,
  warningsSection,
} from "./sections";
import type { CommentSection } from "./sections";

/** Information about the run. Unknown values are empty. */
export interface RunInfo {
  /** `PROJECT/STACK`. Only used if the preview failed before it knew the stack. */
  stack: string;
  commit: string;
  jobUrl: string;
  /** The command that repeats this preview. */
  command: string;
  /** As for `--stack`. Each command in the report gets it. */
  stackOption?: string;
  /** The canonical hash of the plan. Empty if it is not whole. */
  hash: string;
  /** Secrets are not compared: there is no key. */
  ignoresSecrets: boolean;
}

/** What differs between a comment on a pull request and an issue about drift. */
const WORDING = {
  preview: {
    drift: "Differences on the hosts that this pull request did not cause:",
    renewal: "A push to this branch updates this comment.",
    rest: ": see the artifact of the job for the full report",
  },
  drift: {
    drift: "Differences between the hosts and the recorded state:",
    renewal: "With `--issue`, the command updates this issue.",
    rest: "",
  },
} as const;
type Kind = keyof typeof WORDING;

export interface PlanCommentOptions {
  /** In bytes. */
  longest?: number;
  /** Default: preview. */
  kind?: Kind;
  /** Those of `drift`. */
  faults?: readonly StackFinding[];
}

/** Renders the plan as Markdown of at most `longest` bytes, without the marker. */
export function planComment(
  model: PreviewModel,
  run: RunInfo,
  { longest = MAX_COMMENT_BYTES, kind = "preview", faults = [] }: PlanCommentOptions = {},
): string {
  const listing = (most: number) =>
    fit(blocks(model, run, kind, most, faults), WORDING[kind].rest, longest);
  const text = listing(MAX_FLUX_CHANGES_SHOWN);
  // If the cut has dropped a deletion by Flux, list only its deletions, and no other changes.
  return text.includes(lastFluxDeletionRow(model.flux, MAX_FLUX_CHANGES_SHOWN)) ? text : listing(0);
}

/** The same report without any omissions. */
export function renderFullPlanReport(model: PreviewModel, run: RunInfo): string {
  return fit(blocks(model, run, "preview", Number.POSITIVE_INFINITY), "", Number.POSITIVE_INFINITY);
}

/** The parts of the report in their order. Each section has a noun and an importance. */
function blocks(
  model: PreviewModel,
  run: RunInfo,
  kind: Kind,
  mostOfFlux: number,
  faults: readonly StackFinding[] = [],
): CutBlock[] {
  const { problems, cluster, flux, uncoveredClaims } = model;
  const { drift, renewal } = WORDING[kind];
  const all = [
    fixed(title(model, run, faults)),
    fixed(renderPlanOverview(model)),
    section("Faults", findingsSection(faults), "faults", 9.5),
    section("Blocked", problemsSection(problems), "problems", 9),
    section("Needs attention", warningsSection(urgentWarnings(model)), "warnings", 8.5),
    section(`Cluster ${code(cluster?.name ?? "")}`, clusterStepsSection(cluster), "steps", 9),
    section("Machines", machineEffectsTable(model.machines), "machines", 8),
    section("Flux", fluxPlanTable(flux, mostOfFlux), "rows", 4),
    section("Not in the plan of Flux", fluxPlanGapsSection(flux), "parts", 7),
    section("If a hypervisor is lost", hostLossTable(model.losses ?? []), "hypervisors", 7),
    fixed(uncoveredClaims ? `\n${unretainedText(uncoveredClaims.map((one) => code(one)))}\n` : ""),
    section("Drift", driftTable(model.drift, drift), "differences", 5),
    section("Warnings", warningsSection(nonUrgentWarnings(model)), "warnings", 6),
    changeDetailsBlock(model),
    fixed(again(run, renewal)),
  ];
  const stack = run.stackOption;
  const named = (text: string): string =>
    stack === undefined
      ? withoutCommandMarks(text)
      : addTargetToCommands(restoreEngineMarks(text), { stack });
  return all.map((one) => ({
    ...one,
    head: named(one.head),
    items: one.items.map(named),
    foot: named(one.foot),
  }));
}

function title(model: PreviewModel, run: RunInfo, faults: readonly StackFinding[]): string {
  const stack = model.stack === "" ? run.stack : model.stack;
  const parts = [
    ...(run.commit === "" ? [] : [`commit ${code(run.commit.slice(0, 12))}`]),
    ...(run.jobUrl === "" ? [] : [markdownLink("job", run.jobUrl)]),
    ...(run.hash === "" ? [] : [`plan ${code(run.hash.slice(0, 12))}`]),
  ];
  const facts = parts.length === 0 ? "" : `${parts.join(" · ")}\n\n`;
  const headline = [countFindings(faults), planHeadline(model)].filter(Boolean).join("; ");
  return `## ${code(stack) || "Preview"}: ${headline}\n\n${facts}`;
}

function again({ command, ignoresSecrets, hash }: RunInfo, renewal: string): string {
  const secrets =
    hash !== "" && ignoresSecrets
      ? "\n\nThe plan hash does not cover the values of secrets: " +
        "`PULUMI_MICROVM_PLAN_KEY` is not set."
      : "";
  return `\nRun it again: ${code(command)}. ${renewal}${secrets}\n`;
}

function fixed(text: string): CutBlock {
  return { head: text, items: [], foot: "", noun: "", importance: 10 };
}

function section(
  name: string,
  { head, items }: CommentSection,
  noun: string,
  importance: number,
): CutBlock {
  if (items.length === 0) return fixed("");
  return { head: `\n### ${name}\n\n${head}`, items, foot: "", noun, importance };
}
