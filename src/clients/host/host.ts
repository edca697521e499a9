/** A machine as the resources use it: facts, operations, and TCP streams. */
import type { Duplex } from "node:stream";
import { FactsCache } from "./facts/cache";
import type { FactProbe, ProbeTimestamp } from "./facts/cache";
import type { HostFacts } from "./facts/hostFacts";
import { runScriptOperation } from "./operation";
import type { Call, ScriptOperation } from "./operation";
import type { ScriptData } from "../ssh/exec";
import { assembleScript } from "../ssh/script";
import type { Parameters } from "../ssh/script";
import type { SshTransport } from "../ssh/transport";
import { Wait } from "../../base/wait";

const LOOK_SECONDS = 120;

/** A read waits only for the machine itself, so the time limit of the caller's own work applies. */
function looking(call: Call): Call {
  const seconds = Math.min(call.workSeconds ?? LOOK_SECONDS, LOOK_SECONDS);
  return { ...call, deadline: Math.min(call.deadline, Date.now() + seconds * 1000) };
}

/** How operations run on a machine, and which probe reads its facts. */
export interface MachineClientOptions<F extends ProbeTimestamp> {
  probe: FactProbe<F>;
  /** The time limit for locks and slots, in seconds. */
  waitSeconds: number;
  /** Called with the facts after each read. */
  onFacts?: (facts: F) => void;
  /**
   * How long reads share the error of an unreachable machine, in seconds. Default: 0, for guests,
   * which restart.
   */
  unreachableSeconds?: number;
}

/** Reads and changes a hypervisor, or a guest that is reached through one. */
export class MachineClient<F extends ProbeTimestamp> {
  private readonly facts: FactsCache<F>;

  constructor(
    readonly transport: SshTransport,
    private readonly options: MachineClientOptions<F>,
  ) {
    const { probe, onFacts, unreachableSeconds } = options;
    this.facts = new FactsCache(transport, probe, onFacts, unreachableSeconds);
  }

  get name(): string {
    return this.transport.name;
  }

  /** The facts. All reads share one probe until something is changed. */
  read(call: Call): Promise<F> {
    return this.facts.read(new Wait(this.name, looking(call)));
  }

  /** The facts by a new probe: something outside of the provider changes them. */
  readAgain(call: Call): Promise<F> {
    this.facts.forget();
    return this.read(call);
  }

  /** Runs an operation once, also if the connection is lost, and returns the facts after it. */
  async operate(call: Call, operation: ScriptOperation): Promise<F> {
    const { probe, waitSeconds } = this.options;
    const { transport, facts } = this;
    const operator = { transport, probe: probe.script, waitSeconds, bootId: facts.bootId };
    try {
      return this.facts.keep(await runScriptOperation(operator, call, operation));
    } catch (error) {
      this.facts.forget();
      throw error;
    }
  }

  /** The lines of a script that only reads. `freeText`: the lines are only shown to people. */
  ask(call: Call, name: string, parameters: Parameters, freeText = false): Promise<string[]> {
    const wait = new Wait(this.name, looking(call));
    const run = { script: assembleScript(name), parameters, wait, freeText, isBrief: true };
    return this.transport.run(run, `reading (${name})`);
  }

  /** Runs a script that takes or gives data. It ends with the connection, and may be repeated. */
  transfer(call: Call, name: string, parameters: Parameters, data: ScriptData): Promise<string[]> {
    // A stream can fail before the channel is open, when nothing else listens for its errors.
    for (const stream of [data.input, data.output]) stream?.on("error", () => undefined);
    const wait = new Wait(this.name, call);
    const run = { script: assembleScript(name), parameters, wait, onStatus: call.status, data };
    return this.transport.run(run, `transferring data (${name})`);
  }

  /** A TCP stream to an address that this machine can reach. */
  stream(call: Call, address: string, port: number): Promise<Duplex> {
    return this.transport.stream(new Wait(this.name, call), address, port);
  }

  forgetFacts(): void {
    this.facts.forget();
  }

  /** Drops connection and facts: the other end may not exist any more. */
  renew(): void {
    this.transport.renew();
    this.facts.forget();
  }

  close(): void {
    this.transport.close();
  }
}

export type HostClient = MachineClient<HostFacts>;
