/** Keeps the notices of a preview until the program prints them as one plan: components/plan.ts. */
import { formatNoticeLine } from "../../base/log";
import type { EngineLog } from "../../base/log";
import type { WireMap } from "../../base/wire";
import type { ProviderNotice } from "../../contract/notices";
import type { ProviderPlan } from "../../contract/readPlan";

const KEPT: readonly ProviderNotice["kind"][] = [
  "explanation",
  "cluster",
  "services",
  "memberAlone",
];

export class PlanKeeper {
  private readonly notices: ProviderNotice[] = [];
  private readonly targeted = new Set<string>();

  /** The log, whose notices about the plan are also kept here. */
  listenTo(log: EngineLog): EngineLog {
    return {
      ...log,
      notice: (notice) => {
        if (KEPT.includes(notice.kind)) this.notices.push(notice);
        // Our commands have their own words for these.
        if (notice.kind !== "explanation") log.notice(notice);
      },
    };
  }

  /** For Check, which the engine calls only for the resources that the run targets. */
  addTarget(urn: string): void {
    this.targeted.add(urn);
  }

  /** The result of `READ_PLAN_TOKEN`. */
  take(): WireMap {
    const notices = this.notices.splice(0).map(formatNoticeLine).join("");
    const plan: ProviderPlan = { notices, targeted: [...this.targeted] };
    return { answer: JSON.stringify(plan) };
  }
}
