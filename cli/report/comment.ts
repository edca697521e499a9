/**
 * The comment on a pull request. The most important parts come first, so that a review takes only a
 * minute. Pure.
 */
import { withTarget } from "../../base/advice";
import { MOST_CHANGES } from "../../contract/fluxPlanText";
import type { PreviewModel } from "../preview/model";
import { clusterSteps } from "./cluster";
import { LONGEST_COMMENT, fit } from "./cut";
import type { Block } from "./cut";
import { code, link } from "./escape";
import { fluxTable, fluxUnread, lastFluxDeletion } from "./flux";
import {
  details,
  driftTable,
  lossTable,
  machineTable,
  problemItems,
  warningItems,
} from "./sections";
import type { Section } from "./sections";
import { headline } from "./headline";
import { otherWarnings, overview, urgentWarnings } from "./overview";
import { uncoveredText } from "./volumes";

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

export interface CommentOptions {
  /** In bytes. */
  longest?: number;
  /** Default: preview. */
  kind?: Kind;
}

/** Renders the plan as Markdown of at most `longest` bytes, without the marker. */
export function comment(
  model: PreviewModel,
  run: RunInfo,
  { longest = LONGEST_COMMENT, kind = "preview" }: CommentOptions = {},
): string {
  const listing = (most: number) =>
    fit(blocks(model, run, kind, most), WORDING[kind].rest, longest);
  const text = listing(MOST_CHANGES);
  // If the cut has dropped a deletion by Flux, list only its deletions, and no other changes.
  return text.includes(lastFluxDeletion(model.flux, MOST_CHANGES)) ? text : listing(0);
}

/** The same report without any omissions. */
export function wholeReport(model: PreviewModel, run: RunInfo): string {
  return fit(blocks(model, run, "preview", Number.POSITIVE_INFINITY), "", Number.POSITIVE_INFINITY);
}

/** The parts of the report in their order. Each section has a noun and an importance: `Block`. */
function blocks(model: PreviewModel, run: RunInfo, kind: Kind, mostOfFlux: number): Block[] {
  const { problems, cluster, flux, uncoveredClaims } = model;
  const { drift, renewal } = WORDING[kind];
  const all = [
    fixed(title(model, run)),
    fixed(overview(model)),
    section("Blocked", problemItems(problems), "problems", 9),
    section("Needs attention", warningItems(urgentWarnings(model)), "warnings", 8.5),
    section(`Cluster ${code(cluster?.name ?? "")}`, clusterSteps(cluster), "steps", 9),
    section("Machines", machineTable(model.machines), "machines", 8),
    section("Flux", fluxTable(flux, mostOfFlux), "rows", 4),
    section("Not in the plan of Flux", fluxUnread(flux), "parts", 7),
    section("If a hypervisor is lost", lossTable(model.losses ?? []), "hypervisors", 7),
    fixed(uncoveredClaims ? `\n${uncoveredText(uncoveredClaims.map((one) => code(one)))}\n` : ""),
    section("Drift", driftTable(model.drift, drift), "differences", 5),
    section("Warnings", warningItems(otherWarnings(model)), "warnings", 6),
    details(model),
    fixed(again(run, renewal)),
  ];
  const stack = run.stackOption;
  if (stack === undefined) return all;
  const named = (text: string): string => withTarget(text, { stack });
  return all.map((one) => ({
    ...one,
    head: named(one.head),
    items: one.items.map(named),
    foot: named(one.foot),
  }));
}

function title(model: PreviewModel, run: RunInfo): string {
  const stack = model.stack === "" ? run.stack : model.stack;
  const parts = [
    ...(run.commit === "" ? [] : [`commit ${code(run.commit.slice(0, 12))}`]),
    ...(run.jobUrl === "" ? [] : [link("job", run.jobUrl)]),
    ...(run.hash === "" ? [] : [`plan ${code(run.hash.slice(0, 12))}`]),
  ];
  const facts = parts.length === 0 ? "" : `${parts.join(" · ")}\n\n`;
  return `## ${code(stack) || "Preview"}: ${headline(model)}\n\n${facts}`;
}

function again({ command, ignoresSecrets, hash }: RunInfo, renewal: string): string {
  const secrets =
    hash !== "" && ignoresSecrets
      ? "\n\nThe plan hash does not cover the values of secrets: " +
        "`PULUMI_MICROVM_PLAN_KEY` is not set."
      : "";
  return `\nRun it again: ${code(command)}. ${renewal}${secrets}\n`;
}

function fixed(text: string): Block {
  return { head: text, items: [], foot: "", noun: "", importance: 10 };
}

function section(name: string, { head, items }: Section, noun: string, importance: number): Block {
  if (items.length === 0) return fixed("");
  return { head: `\n### ${name}\n\n${head}`, items, foot: "", noun, importance };
}
