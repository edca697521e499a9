/** Questions to a hypervisor that many VMs of a pass ask. They share one run of the script. */
import { getOrCreate } from "../../contract/collections";
import type { HostClient } from "./host";
import type { Call } from "./operation";
import { SharedTask } from "../../base/shared";
import { Wait, pause } from "../../base/wait";
import { splitScriptRows } from "./rows";

/**
 * The engine sends the calls of a pass one by one. One run handles all calls that arrive within
 * this time.
 */
const GATHER_MS = 50;
const LOOK_SECONDS = 120;

export type QueryableHost = Pick<HostClient, "name" | "ask">;

interface Round {
  words: Set<string>;
  lines: SharedTask<string[]>;
}

export class HostQueryBatcher {
  /** The round that still accepts words. */
  private open: Round | undefined;
  /** Resolves when the latest run has ended. There is at most one run at a time. */
  private latest: Promise<unknown> = Promise.resolve();

  /** `parameter` of the script gets the words, separated by blanks. */
  constructor(
    private readonly host: QueryableHost,
    private readonly script: string,
    private readonly parameter: string,
  ) {}

  /** The lines of the script, also those about the words of other callers. */
  ask(call: Call, words: readonly string[]): Promise<string[]> {
    const round = (this.open ??= this.begin(call));
    for (const word of words) round.words.add(word);
    return round.lines.join(new Wait(this.host.name, call));
  }

  private begin({ urn, status }: Call): Round {
    const words = new Set<string>();
    const look = async ({ signal }: Wait): Promise<string[]> => {
      await Promise.all([pause(GATHER_MS, signal), this.latest]);
      this.open = undefined;
      const deadline = Date.now() + LOOK_SECONDS * 1000;
      const asked = this.host.ask({ urn, status, deadline, signal }, this.script, {
        [this.parameter]: [...words].join(" "),
      });
      this.latest = asked.catch(() => undefined);
      return asked;
    };
    return { words, lines: new SharedTask(this.host.name, 2 * LOOK_SECONDS * 1000, look) };
  }
}

const ROUNDS = new WeakMap<QueryableHost, Map<string, HostQueryBatcher>>();

/** Runs a script once for all callers, with their words in `p_asked`. Returns its rows. */
export async function askHostBatched(
  host: QueryableHost,
  call: Call,
  script: "address-users" | "image-writers" | "pci-devices",
  words: readonly string[],
): Promise<string[][]> {
  const ofHost = getOrCreate(ROUNDS, host, () => new Map<string, HostQueryBatcher>());
  const rounds = getOrCreate(ofHost, script, () => new HostQueryBatcher(host, script, "asked"));
  return splitScriptRows(host.name, script, await rounds.ask(call, words));
}
