/** The processor time with which .ci/run ends. */
import { execFileSync } from "node:child_process";
import { checkout } from "../../../dev/lab/paths";
import { formatTestCosts } from "../../../dev/lab/suites/costs";

test("a file counts with its lab, and with each of its runs", () => {
  const costs = [
    { project: "unit", path: "a", seconds: 5, hostSeconds: 0 },
    { project: "lab", path: "b", seconds: 1, hostSeconds: 3 },
    { project: "lab", path: "b", seconds: 2, hostSeconds: 0 },
  ];
  const text = formatTestCosts(costs.map((one) => `${JSON.stringify(one)}\n`).join(""));
  expect(text.match(/\d+ {2}\w+/g)).toEqual(["6  lab", "5  unit", "6  b", "5  a"]);
});

test("the time of a child process counts", () => {
  const script = `import("./tests/processorTime.mjs").then(({ measureProcessorTime }) => {
    const end = measureProcessorTime();
    child_process.execFileSync(process.execPath, ["-e", "while (process.cpuUsage().user < 2e5);"]);
    console.log(end().seconds);
  })`;
  const seconds = Number(execFileSync(process.execPath, ["-e", script], { cwd: checkout }));
  expect(seconds).toBeGreaterThan(0.15);
});
