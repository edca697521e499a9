/** The screen of an upgrade: what it has changed, and what is left to do. Pure. */
import { printable } from "../../../base/printable";

/** The files that each part has changed. */
export type UpgradeChanges = Record<"package" | "modules" | "hosts" | "workflows", string[]>;

const PART_WIDTH = "workflows".length;

export function formatUpgrade(release: string, changes: UpgradeChanges, steps: string[]): string {
  const rows = Object.entries(changes)
    .filter(([, files]) => files.length > 0)
    .map(([part, files]) => `  ${part.padEnd(PART_WIDTH)}  ${printable(files.join(", "))}`);
  const head =
    rows.length === 0
      ? [`The repository already has pulumi-microvm ${release}. Nothing was changed.`]
      : [`The repository now has pulumi-microvm ${release}. Changed:`, ...rows];
  const numbered = steps.map(
    (step, index) => `  ${index + 1}. ${step.replaceAll("\n", "\n     ")}`,
  );
  return [...head, ...(steps.length > 0 ? ["", "Next:", ...numbered] : [])].join("\n");
}
