/** The site, the options and the ratios of the benchmark `evaluation`. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { evaluationFiguresOf } from "../../../dev/bench/evaluation/figures";
import { sampleOf, siteText, withKey } from "../../../dev/bench/evaluation/site";
import { parseOptions } from "../../../dev/bench/options";
import { checkout } from "../../../dev/lab/paths";
import { parseSiteWithWarnings } from "../../../src/site/load";

const file = join(checkout, "templates", "site", "stacks", "prod.yaml");

test("30 systems are 27 VMs of three profiles on 3 hypervisors, and a third is the sample", () => {
  const text = withKey(siteText(readFileSync(file, "utf8"), 30), "labels", { "a.org/b": "c" });
  const { vms, hypervisors } = parseSiteWithWarnings(text, file).model;
  expect([vms.length, hypervisors.length]).toEqual([27, 3]);
  expect(new Set(vms.map(({ profile }) => profile)).size).toBe(3);
  expect(sampleOf(30).map((path) => path.replace(/^\w+\./, ""))).toEqual(
    "hv1 kc1 kw1 kw2 kw3 kw4 kw5 kw6 s1 s2".split(" "),
  );
});

test("requires the three inputs", () => {
  const words = ["--only=evaluation", "--nixpkgs=a", "--microvm=b"];
  expect(() => parseOptions(words)).toThrow(/evaluation requires .*--k0s-nix/);
  expect(parseOptions([...words, "--k0s-nix=c"])).toMatchObject({
    sizes: [30],
    inputs: { nixpkgs: "a", microvm: "b", k0sNix: "c" },
  });
});

test("the ratios use the slower site edit, the scaled baseline and the highest peak", () => {
  const pass = (processorSeconds: number, peakMiB = 0, evaluations = 1) => ({
    ...{ processorSeconds, wallSeconds: 30, peakMiB, evaluations },
  });
  const template = {
    ...{ systems: 30, cores: 2 },
    passes: { cold: pass(60, 2000), editNotCommitted: pass(12, 2100), editCommitted: pass(9) },
    cached: { noChange: pass(1, 0, 0), labels: pass(9, 0, 1) },
    oneSystem: pass(10),
    plain: { ...pass(50, 6000), systems: 10 },
  };
  const passes = { ...template.passes, cold: pass(120, 2900), editOfOwnModule: pass(150) };
  const { evaluation } = evaluationFiguresOf({ template, usual: { ...template, passes } });
  expect(evaluation).toMatchObject({
    ...{ systems: 30, oneEditToOneSystem: 1.2, coldToPlain: 0.4, peakMiB: 2100 },
    ...{ coresUsed: 2, needlessEvaluations: 1 },
    usual: { oneEditToOneSystem: 1.2, slowestToPlain: 1, coldToPlain: 0.8, peakMiB: 2900 },
  });
});
