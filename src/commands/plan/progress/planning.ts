/** The progress of a preview, in one line. */
import type { Follower } from "../../pulumi/engine";
import { parseEngineEvents, plain } from "../../pulumi/events";
import type { EngineEvent } from "../../pulumi/events";
import { isComponentUrn, isOwnUrn } from "../../pulumi/urn";
import { FileTailReader } from "./growingFile";
import { isStackUrn } from "./subjects";

/** The engine refreshes, then starts the program, which registers the site after its evaluation. */
const PHASES = ["reading the hosts", "evaluating the site", "comparing the site with the hosts"];

export class PreviewProgress {
  private log: FileTailReader | undefined;
  private partialLine = "";
  private phase = 0;
  private evaluated = "";

  readonly follow: Follower = async (eventLog, finished) => {
    const log = new FileTailReader(eventLog);
    this.log = log;
    await finished.finally(() => {
      this.log = undefined;
      log.close();
    });
  };

  /** `plan: step 2 of 3: evaluating the site, 1 of 3 systems done`. */
  line(): string {
    const lines = (this.partialLine + (this.log?.news() ?? "")).split("\n");
    this.partialLine = lines.pop() ?? "";
    for (const event of parseEngineEvents(lines.join("\n"))) this.track(event);
    const detail = this.phase === 1 && this.evaluated !== "" ? `, ${this.evaluated}` : "";
    return `plan: step ${this.phase + 1} of ${PHASES.length}: ${PHASES[this.phase] ?? ""}${detail}`;
  }

  private track({ diagnosticEvent: status, resourcePreEvent: begun }: EngineEvent): void {
    // Only the numbers: the secrets that another text could quote are not known yet.
    const count = status?.ephemeral && /^\d+ of \d+ systems? done/.exec(plain(status.message));
    if (count) this.evaluated = count[0];
    if (begun === undefined || begun.metadata.op === "refresh") return;
    const { urn } = begun.metadata;
    if (isComponentUrn(urn) || isOwnUrn(urn)) this.phase = 2;
    else if (isStackUrn(urn)) this.phase = Math.max(this.phase, 1);
  }
}
