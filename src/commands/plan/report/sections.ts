/** The sections of a comment below its overview. */
import { appendPropertyUnit } from "../../../contract/changes/siteWords";
import { COMMAND_MARK, withoutCommandMarks } from "../../../contract/commands";
import type { PackageChange } from "../../../contract/notices";
import { capList } from "../../../contract/plural";
import { isComponentUrn } from "../../pulumi/urn";
import type { PlannedHostLoss } from "../../stack/hostLoss/losses";
import { describeLostServices, hostLossColumns } from "../../stack/hostLoss/table";
import { restoreEngineMarks } from "../../terminal/advice";
import { mdCell, code, markdownCodeBlock, htmlCodeElement } from "../../terminal/escape";
import type {
  ChangedPath,
  Drift,
  PlannedMachine,
  MachineEffect,
  PreviewModel,
  PlanProblem,
} from "../model";
import type { CutBlock } from "./cut";

export interface CommentSection {
  head: string;
  items: string[];
}

export function problemsSection(problems: readonly PlanProblem[]): CommentSection {
  const items = problems.map(({ resource, text, remedy, others }) => {
    const more = others === 0 ? "" : ` and ${others} more`;
    return item(resource === "" ? "Pulumi" : `${code(resource)}${more}`, text, remedy);
  });
  return { head: "", items };
}

/** Warnings with the same text are one: text -> resources. */
export function groupWarningsByText(warnings: readonly PlanProblem[]): Map<string, string[]> {
  const resources = new Map<string, string[]>();
  for (const { resource, text } of warnings) {
    // The provider's messages start with the name of their host.
    const host = `${resource.split(" ").pop() ?? ""}: `;
    const what = resource !== "" && text.startsWith(host) ? text.slice(host.length) : text;
    resources.set(what, [...(resources.get(what) ?? []), resource]);
  }
  return resources;
}

export function warningsSection(warnings: readonly PlanProblem[]): CommentSection {
  const items = [...groupWarningsByText(warnings)].map(([what, resources]) =>
    item(resources.map((resource) => code(resource) || "Pulumi").join(", "), what, ""),
  );
  return { head: "", items };
}

function item(where: string, text: string, remedy: string): string {
  // The indentation of a remedy's further lines would show as gaps in one line of code.
  const oneLine = remedy.replace(/\n\s*/g, " ");
  const how = remedy === "" ? "" : `  To do: ${code(oneLine, MAX_REMEDY)}\n`;
  const isShort = !text.includes("\n") && withoutCommandMarks(text).length <= MAX_LINE;
  if (isShort) return `- ${where}: ${code(text, MAX_LINE)}\n${how}`;
  const block = markdownCodeBlock(folded(restoreEngineMarks(text)));
  return `- ${where}:\n\n${indented(block)}\n\n${how}`;
}

const MAX_LINE = 300;
const MAX_REMEDY = 2_000;

/** Blocks do not fold long lines, and the end of a line is often the remedy. */
function folded(text: string): string {
  const fold = (line: string): string => {
    // A command stays in one line.
    const [prose = ""] = line.split(COMMAND_MARK.start, 1);
    const at = prose.lastIndexOf(" ", COLUMNS);
    const indent = /^[\s-]*/.exec(line)?.[0].length ?? 0;
    if (withoutCommandMarks(line).length <= COLUMNS || at <= indent) return line;
    return `${line.slice(0, at)}\n${fold(" ".repeat(indent) + line.slice(at + 1))}`;
  };
  return text.split("\n").map(fold).join("\n");
}

const COLUMNS = 100;

/** As part of an item of a list. */
const indented = (text: string): string => text.replace(/^/gm, "  ");

const EFFECT: Readonly<Record<MachineEffect, string>> = {
  blocked: "**blocked**",
  unknown: "**unknown**",
  remove: "**removed**",
  reboot: "**reboot**",
  restart: "**restart**",
  k0sRestart: "**live switch**",
  stop: "**stop**",
  create: "new",
  import: "taken over",
  start: "start",
  live: "live switch",
  nextStart: "from its next start",
  nothing: "nothing",
};

export function machineEffectsTable(machines: readonly PlannedMachine[]): CommentSection {
  const hasPackages = machines.some(({ packages }) => packages.length > 0);
  const rows = machines.map(({ name, kind, host, effect, reason, packages }) => {
    const where = kind === "VM" && host !== "" ? ` on ${mdCell(host)}` : "";
    const isNewHost = kind === "hypervisor" && effect === "create";
    const cells = [`${mdCell(name)}${where}`, isNewHost ? "used" : EFFECT[effect], mdCell(reason)];
    return markdownRow(hasPackages ? [...cells, packageText(packages)] : cells);
  });
  const columns = ["Machine", "Effect", "Why", ...(hasPackages ? ["Packages"] : [])];
  return { head: markdownTableHead(columns), items: rows };
}

export function hostLossTable(losses: readonly PlannedHostLoss[]): CommentSection {
  const columns = hostLossColumns(losses);
  const head = markdownTableHead(["Without", ...columns.map(({ title }) => title)]);
  const rows = losses.map((loss) => {
    const cells = columns.map(({ column, text }) =>
      loss.worse.includes(column) ? `**${text(loss) ?? ""}**` : (text(loss) ?? ""),
    );
    return markdownRow([mdCell(loss.hypervisor), ...cells]);
  });
  const said = [
    "This change makes the bold entries worse.",
    ...describeLostServices(losses).map((text) => code(text, 600)),
  ];
  return { head: `${said.join(" ")}\n\n${head}`, items: rows };
}

export const markdownRow = (cells: readonly string[]): string => `| ${cells.join(" | ")} |\n`;
export const markdownTableHead = (columns: readonly string[]): string =>
  markdownRow(columns) + markdownRow(columns.map(() => "---"));

const MAX_PACKAGES = 8;

function packageText(packages: readonly PackageChange[]): string {
  const all = packages.map(({ name, from, to }) => {
    if (from === undefined) return mdCell(`+ ${name} ${to ?? ""}`);
    if (to === undefined) return mdCell(`- ${name} ${from}`);
    return mdCell(`${name} ${from} -> ${to}`);
  });
  return capList(MAX_PACKAGES, all).join(", ");
}

export function driftTable(drift: readonly Drift[], title: string): CommentSection {
  const isRepairing = drift.some(({ isRepaired }) => isRepaired);
  const rows = drift
    .filter(({ isConsequence }) => !isConsequence)
    .map((one) => {
      const { resource, isRepaired } = one;
      const { key, recorded, observed } = driftAsSiteKeys(one);
      const cells = [mdCell(resource), mdCell(key) + withIt(one, drift), mdCell(recorded)];
      const repair = isRepairing ? [isRepaired ? "put back" : ""] : [];
      return markdownRow([...cells, mdCell(observed), ...repair]);
    });
  const columns = ["Resource", "Property", "Recorded", "Observed"];
  const head = markdownTableHead(isRepairing ? [...columns, "Next `up`"] : columns);
  return { head: `${title}\n\n${head}`, items: rows };
}

/** The key and the values as the site file has them. */
export const driftAsSiteKeys = ({ resource, path, siteKey = path, recorded, observed }: Drift) => ({
  key: siteKey,
  recorded: withUnit(resource, path, recorded),
  observed: withUnit(resource, path, observed),
});

const withUnit = (resource: string, path: string, text: string): string =>
  appendPropertyUnit(resource.split(" ")[0] ?? "", path, text);

/** Names the consequences in the first row of a resource. Only the JSON has their values. */
function withIt(one: Drift, drift: readonly Drift[]): string {
  const same = drift.filter(({ resource }) => resource === one.resource);
  const consequences = same.filter(({ isConsequence }) => isConsequence);
  const isFirst = same.find(({ isConsequence }) => !isConsequence) === one;
  if (consequences.length === 0 || !isFirst) return "";
  const keys = consequences.map(({ path, siteKey }) => mdCell(siteKey ?? path));
  return ` and, with it, ${keys.join(", ")}`;
}

/** Lists the changed properties, folded, in one block for each resource. */
export function changeDetailsBlock({ changes, keptVolumes = [], unread }: PreviewModel): CutBlock {
  const real = changes.filter(({ urn }) => !isComponentUrn(urn));
  const items = real.map(({ resource, op, paths }) => {
    const title = `${keptVolumes.includes(resource) ? "keep" : op} ${resource}`;
    // Two properties can come from one key.
    const lines = [...new Set(paths.map((path) => pathLine(resource, path)))];
    const summary = `<summary>${htmlCodeElement(title)}</summary>`;
    const isUnread = op === "update" && unread.some((one) => one.resources.includes(resource));
    const why = isUnread ? ", only because it was not read" : "";
    if (lines.length === 0) return `- ${code(title)}${why}\n`;
    return `\n<details>${summary}\n\n${lines.join("")}\n</details>\n\n`;
  });
  const head = items.length === 0 ? "" : "\n### Details\n\n";
  return { head, items, foot: "", noun: "resources", importance: 1 };
}

function pathLine(resource: string, changed: ChangedPath): string {
  const { path, siteKey = path, before, after, isIntended } = changed;
  const shown = (text: string): string => code(withUnit(resource, path, text)) || "none";
  // The value that an output will have is the provider's to say.
  const outcome = isIntended ? ` → ${shown(after)}` : " (drift)";
  return `- ${code(siteKey)}: ${shown(before)}${outcome}\n`;
}
