/** The facts of a machine. All reads share one probe until something is changed. */
import { hasReason } from "../../../base/errors";
import type { ProviderError } from "../../../base/errors";
import { isOutcomeUnknown } from "../operation";
import { assembleScript } from "../../ssh/script";
import type { SshTransport } from "../../ssh/transport";
import { SharedTask } from "../../../base/shared";
import type { Wait } from "../../../base/wait";
import { retry } from "../../../base/wait";

/** The facts that every probe reports about itself. */
export interface ProbeTimestamp {
  /** The id of the kernel's boot. Empty if it could not be read. */
  bootId: string;
  /** The start of the probe, in hundredths of a second since that boot. */
  takenAt: number;
}

/** A probe, and the parser of its lines. */
export interface FactProbe<F extends ProbeTimestamp> {
  /** The script that defines `probe`. */
  script: string;
  /** `readAtSeconds`: when the provider received the answer, in seconds since the epoch. */
  parse(host: string, lines: string[], readAtSeconds: number): F;
}

const PROBE_TIMEOUT_MS = 60_000;
/** For the connection and a session. */
const START_TIMEOUT_MS = 120_000;
const PROBE_ATTEMPTS = 3;

export class FactsCache<F extends ProbeTimestamp> {
  private readonly shared: SharedTask<F>;
  private newest: F | undefined;
  /** Why the machine is unreachable, and when reads may try again. */
  private lost: { error: ProviderError; until: number } | undefined;

  /** `unreachableSeconds`: how long reads share the error of an unreachable machine. */
  constructor(
    private readonly transport: SshTransport,
    private readonly probe: FactProbe<F>,
    private readonly onFacts: (facts: F) => void = () => undefined,
    private readonly unreachableSeconds = 0,
  ) {
    this.shared = new SharedTask(transport.name, START_TIMEOUT_MS, (wait) => this.look(wait));
  }

  /** The boot ID of the newest facts, even after `forget`. Empty if there are no facts yet. */
  get bootId(): string {
    return this.newest?.bootId ?? "";
  }

  async read(wait: Wait): Promise<F> {
    if (this.lost !== undefined && Date.now() < this.lost.until) throw this.lost.error;
    try {
      return await this.shared.join(wait);
    } catch (error) {
      if (hasReason(error, "unreachable")) {
        this.lost = { error, until: Date.now() + this.unreachableSeconds * 1000 };
      }
      throw error;
    }
  }

  /** A probe changes nothing, so it is repeated after a lost connection. */
  private async look(wait: Wait): Promise<F> {
    const text = assembleScript(this.probe.script, "read");
    const onSent = (): void => wait.extend(Date.now() + PROBE_TIMEOUT_MS);
    const run = { script: text, parameters: {}, wait, isBrief: true, onSent };
    const probe = async (): Promise<F> => {
      const facts = this.parse(await this.transport.run(run, "waiting for the probe"));
      this.accept(facts);
      return facts;
    };
    return retry({ attempts: PROBE_ATTEMPTS }, probe, isOutcomeUnknown);
  }

  /** Keeps the facts after an operation. */
  keep(lines: string[]): F {
    const facts = this.parse(lines);
    if (this.accept(facts)) this.shared.keep(facts);
    return facts;
  }

  /** Probes overlap: an older one never replaces a newer one. */
  private accept(facts: F): boolean {
    this.lost = undefined;
    if (this.newest !== undefined && isOlder(facts, this.newest)) return false;
    this.newest = facts;
    this.onFacts(facts);
    return true;
  }

  private parse(lines: string[]): F {
    return this.probe.parse(this.transport.name, lines, Date.now() / 1000);
  }

  /** Drops the facts, or the error of an unreachable machine. The next read probes again. */
  forget(): void {
    this.lost = undefined;
    this.shared.forget();
  }
}

/** Facts of different boots cannot be compared, so the later answer counts as newer. */
function isOlder(facts: ProbeTimestamp, than: ProbeTimestamp): boolean {
  return facts.bootId === than.bootId && facts.takenAt < than.takenAt;
}
