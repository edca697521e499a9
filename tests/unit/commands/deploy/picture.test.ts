/** The README's picture: what `up` prints for a recorded preview. UPDATE_COMMENTS=1 draws it. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { upCommand } from "../../../../src/commands/deploy/up";
import { runPulumiPreview } from "../../../../src/commands/pulumi/engine";
import { askYesNo } from "../../../../src/commands/terminal/question";
import type { Terminal } from "../../../../src/commands/terminal/terminal";
import { withoutCommandMarks } from "../../../../src/contract/commands";
import { checkout } from "../../../../dev/lab/paths";
import { readRecording } from "../../../previewRecordings";

jest.mock("../../../../src/commands/pulumi/engine", () => ({ runPulumiPreview: jest.fn() }));
jest.mock("../../../../src/commands/terminal/question", () => ({ askYesNo: jest.fn() }));
jest.mock("../../../../src/commands/pulumi/stacks", () => ({
  readBackendUrl: () => Promise.resolve("file://~"),
  watchState: jest.fn(),
  exportAfterSuccessfulUp: jest.fn(),
}));

const COLORS = {
  red: "#ff7b72",
  yellow: "#e3b341",
  green: "#7ee787",
  bold: "#fff",
  dim: "#8b949e",
};
const LINE_HEIGHT = 20;
const COLUMN_WIDTH = 8.5;
const MARGIN = 16;
/** Colored text: `«#fff text»`. */
const PAINTED = /«(\S+) (.*?)»/g;

function svgOf(lines: readonly string[]): string {
  const columns = Math.max(...lines.map((line) => line.replace(PAINTED, "$2").length));
  const width = Math.ceil(columns * COLUMN_WIDTH) + 2 * MARGIN;
  const height = lines.length * LINE_HEIGHT + 2 * MARGIN;
  const texts = lines.map((line, index) => {
    const escaped = line.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
    const content = escaped.replace(PAINTED, '<tspan fill="$1">$2</tspan>');
    const y = 2 * MARGIN + index * LINE_HEIGHT;
    return `<text x="${MARGIN}" y="${y}" xml:space="preserve">${content}</text>`;
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" viewBox="0 0 ${width} ${height}"`,
    '  font-family="Menlo, Consolas, monospace" font-size="14" fill="#e6edf3">',
    '<rect width="100%" height="100%" rx="8" fill="#161b22"/>',
    ...texts,
    "</svg>\n",
  ].join("\n");
}

test("the picture shows what up prints until its question", async () => {
  const lines = ["$ npx pulumi-microvm up"];
  const terminal: Terminal = {
    print: (text) => void lines.push(...withoutCommandMarks(text).split("\n")),
    note: () => undefined,
    paint: (style, text) => `«${COLORS[style]} ${text}»`,
    during: (_, work) => work(),
  };
  jest.mocked(runPulumiPreview).mockResolvedValue(readRecording("flux"));
  jest.mocked(askYesNo).mockImplementation((question) => {
    lines.push(`${question} [y/N]`);
    return Promise.resolve(false);
  });
  await upCommand(terminal, { directory: ".", stack: "prod", yes: false }, []);
  const file = join(checkout, "docs", "images", "up.svg");
  if (process.env["UPDATE_COMMENTS"] === "1") writeFileSync(file, svgOf(lines));
  expect(readFileSync(file, "utf8")).toBe(svgOf(lines));
});
