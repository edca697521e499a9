/** Random histories of a site against the decision of `recover`. model/history.ts has the rule. */
import { isClaimStep } from "../../../../operations/recover/claimFacts";
import type { ClaimFate } from "../../../../operations/recover/claimFacts";
import { planClaimsForRecovery } from "../../../../operations/recover/claimPlan";
import { describeClaimFate, describeUnusedData } from "../../../../operations/recover/claimText";
import { isOfReplacedCluster } from "../../../../operations/backups/cluster/lines";
import { withoutCommandMarks } from "../../../../contract/commands";
import { SOAK } from "../../../selection";
import * as former from "./model/formerDecision";
import { History, MISSES_DIRECTORY, TAKES_ABANDONED } from "./model/history";
import type { Decision } from "./model/history";

const FIRST_SEED = Number(process.env["MODEL_SEED"] ?? 0) * 1_000_000;

/** What it names is read from the text that the user gets. */
const present: Decision = {
  chooseBackup: (all) => all.find((one) => !isOfReplacedCluster(one, all)),
  plan(facts) {
    const claims = planClaimsForRecovery(facts);
    const fate = (claim: string) =>
      claims.flatMap((one) => (one.claim === claim ? describeClaimFate(one, facts) : [])).join();
    return {
      steps: claims.flatMap((one: ClaimFate) => (isClaimStep(one) ? one : [])),
      saysEmpty: (claim) => fate(claim).includes("starts empty"),
      names(claim, id) {
        const text = withoutCommandMarks(describeUnusedData(claims, facts).join("\n"));
        if (id.startsWith("pvc-")) return RegExp(`reattach ${id} |/${id},[^]*reattach`).test(text);
        if (fate(claim).includes("its backups stay")) return text.includes("claims restore");
        return text.includes(`claims list ${claim}`);
      },
    };
  },
};

const of0120: Decision = {
  chooseBackup: ([newest]) => newest,
  plan({ cluster, recovery, ...facts }) {
    const knownUntil = { running: Infinity, new: 0, "not read": 0 };
    const claims = former.planClaimsForRecovery({
      ...facts,
      volumes: facts.volumes.map((one) => ({ ...one, isFilled: one.isChosen })),
      knownUntil: cluster.state === "from backup" ? cluster.made : knownUntil[cluster.state],
      begun: recovery?.state === "continued" ? recovery.steps : [],
      abandoned: recovery?.state === "outdated" ? recovery.steps : [],
      hasSurvivingWorker: true,
    });
    const action = (claim: string) => claims.find((one) => one.claim === claim)?.action ?? "";
    return {
      steps: claims.filter((one) => "snapshot" in one || "volume" in one || "isSearched" in one),
      saysEmpty: (claim) => ["new", "empty"].includes(action(claim)),
      names: (claim, id) => action(claim) === "undecided" && !id.startsWith("pvc-"),
    };
  },
};

test("each claim ends with the newest reachable data of its line, or the plan names that", () => {
  let given = 0;
  let named = 0;
  for (let index = 0; index < (SOAK ? 100_000 : 1000); index++) {
    const { faults, log, outcomes } = new History(FIRST_SEED + index, present).play();
    if (faults.length > 0) throw new Error([`history ${index}`, ...log, ...faults].join("\n"));
    given += outcomes.given;
    named += outcomes.named;
  }
  // A plan that left each choice to the user would meet the rule too.
  expect(given).toBeGreaterThan(3 * named);
}, 900_000);

test("the model finds both faults of the decision of 0.12.0", () => {
  const found = Array.from({ length: 1000 }, (_, seed) => new History(seed, of0120).play().faults);
  expect(found.flat()).toEqual(expect.arrayContaining([TAKES_ABANDONED, MISSES_DIRECTORY]));
});
