/**
 * Asks observation/judge whether a plain `pulumi up` has made the site worse.
 *
 * The baseline is read before the first change, so a run without changes costs no request. The
 * program asks for the verdict at its end. The engine deletes after that, so the removal of a
 * member is judged again. No verdict is recorded: for the next run, the fault was there before.
 */
import { z } from "zod";
import { vmHostName } from "../../base/clusterConfig";
import { ProviderError, errorText } from "../../base/errors";
import type { EngineLog } from "../../base/log";
import { asRead, knownValue } from "../../base/reading";
import { parseUrn } from "../../base/urn";
import { within } from "../../base/wait";
import { SecretValue, revealSecrets } from "../../base/wire";
import type { WireMap } from "../../base/wire";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import { parsePod } from "../../clients/kube/objects";
import { listPersistentVolumes } from "../../clients/kube/volumes";
import { exportMarkedText, ownCommand } from "../../contract/commands";
import type { FluxPlan } from "../../contract/fluxPlan";
import { isWorker } from "../../contract/names";
import { capList } from "../../contract/plural";
import { judgeRequestSchema } from "../../contract/runJudge";
import type { JudgeRequest, JudgeResponse, RunStep } from "../../contract/runJudge";
import { SiteConnections } from "../../observation/connections";
import { repeatAfterErrors } from "../../observation/judge/apps";
import { readBaseline } from "../../observation/judge/baseline";
import type { Baseline } from "../../observation/judge/baseline";
import type { PlannedEffects } from "../../observation/judge/compare";
import { listObjectsOfFluxPlan, listPlannedRemovals } from "../../observation/judge/effects";
import type { RunFinding } from "../../observation/judge/finding";
import { judgeRun } from "../../observation/judge/judge";
import { EMPTY_SNAPSHOT } from "../../observation/judge/snapshot";
import type { HostPool } from "../lifecycle/pool";
import { predictStoppedApps } from "../rollout/stoppedApps";
import { questionIn } from "./askCluster";

const NAMED_FINDINGS = 10;

type Beginning = Extract<JudgeRequest, { step: "begin" }>;

export interface ProviderStep extends RunStep {
  inputs: WireMap;
}

const member = z.object({ name: z.string(), hostName: z.string().optional() });

const typeIn = (urn: string): string => parseUrn(urn).type.split(":").at(-1) ?? "";

/** It does nothing unless the program has sent `begin`. */
export class RunJudge {
  private site: Beginning | undefined;
  private baseline: Promise<Baseline> | undefined;
  private flux: FluxPlan | undefined;
  private readonly steps: RunStep[] = [];
  /** The plugin `kubernetes` makes them after the end of the program, as we make ours. */
  private objectDeletions: readonly RunStep[] = [];
  /** The names of the nodes that this run removes. */
  private readonly leaving: string[] = [];
  private hasDeleted = false;
  private hasFailed = false;

  constructor(
    private readonly pool: HostPool,
    private readonly log: EngineLog,
    private readonly signal: AbortSignal,
  ) {}

  /** The function of contract/runJudge.ts. */
  async invoke(args: WireMap): Promise<WireMap> {
    const answer = await this.answer(judgeRequestSchema.parse(questionIn(args)));
    return { answer: new SecretValue(JSON.stringify(answer)) };
  }

  private async answer(request: JudgeRequest): Promise<JudgeResponse> {
    switch (request.step) {
      case "begin":
        this.site = request;
        return {};
      case "flux":
        this.flux = request.plan;
        await this.takeBaseline();
        return {};
      case "progress":
        return { hasBaseline: this.baseline !== undefined };
      case "end":
        this.steps.push(...request.done);
        this.objectDeletions = request.deletions;
        return this.requireNoWorse().then(
          () => ({}),
          (error: unknown) => ({ failure: exportMarkedText(errorText(error)) }),
        );
    }
  }

  /** Runs a step, after the baseline is read. */
  async change<T>(step: ProviderStep, work: () => Promise<T>): Promise<T> {
    this.note(step);
    await this.takeBaseline();
    return work().catch((error: unknown) => {
      this.hasFailed = true;
      throw error;
    });
  }

  /** Runs a deletion. If the verdict fails it, the next run repeats it, and finds it done. */
  async remove(urn: string, inputs: WireMap, work: () => Promise<void>): Promise<void> {
    const node = typeIn(urn) === "K0sNode" && member.safeParse(revealSecrets(inputs)).data;
    this.hasDeleted = true;
    const step: ProviderStep = { op: "delete", urn, inputs };
    if (!node) {
      this.note(step);
      return work();
    }
    this.leaving.push(node.hostName ?? node.name);
    await this.change(step, work);
    await this.requireNoWorse(urn);
  }

  private note({ op, urn, inputs }: ProviderStep): void {
    if (this.site !== undefined) this.steps.push({ op, urn, inputs: revealSecrets(inputs) });
  }

  private async takeBaseline(): Promise<void> {
    if (this.site !== undefined) await (this.baseline ??= this.read(this.site));
  }

  /** Uses connections of its own, because the pool would remember what it has read this early. */
  private async read({ isFounded, caFingerprint }: Beginning): Promise<Baseline> {
    if (!isFounded) return { snapshot: asRead(EMPTY_SNAPSHOT), wasApiDown: false };
    const connections = new SiteConnections(this.pool.config);
    try {
      if (caFingerprint !== undefined) connections.cluster().bind(caFingerprint);
      return await readBaseline(connections.cluster(), { signal: this.signal, deadline: Infinity });
    } finally {
      connections.close();
    }
  }

  /** Throws if the site is worse. A step that has failed is the cause, and has its own error. */
  private async requireNoWorse(urn = this.site?.urn ?? ""): Promise<void> {
    if (this.baseline === undefined || this.hasFailed) return;
    const { pool, log, signal } = this;
    const before = await this.baseline;
    // Another run need not wait for these apps. A deletion takes the lock again.
    if (!this.hasDeleted) await pool.clusterLock.release();
    const wait = {
      api: () => pool.cluster().objects(this.limits()),
      signal,
      since: Date.now(),
      onWaiting: (apps: string) => log.status(urn, `waiting for ${apps}`),
    };
    const { regressions, notes } = await judgeRun(wait, before, await this.listEffects(before));
    log.status(urn, "");
    if (notes.length > 0) log.warning(urn, describeFindings("Not ready:", notes));
    if (regressions.length === 0) return;
    const isKnown = regressions.some(({ topic }) => topic !== "read");
    throw new ProviderError(
      "operation",
      describeFindings(
        `This run ${isKnown ? "has" : "may have"} made the site worse:`,
        regressions,
      ),
      `Its changes are not undone. For details: ${ownCommand("status")}`,
    );
  }

  private async listEffects(before: Baseline): Promise<PlannedEffects> {
    const { flux } = this;
    const downWithNode = await repeatAfterErrors(
      () => this.listStoppedApps(before),
      0,
      this.signal,
    );
    const steps = [...this.steps, ...(this.hasDeleted ? this.objectDeletions : [])];
    const hasCommit = steps.some(({ urn }) => typeIn(urn) === "GitSeed");
    return {
      changed: listObjectsOfFluxPlan(flux, hasCommit),
      downWithNode,
      ...listPlannedRemovals({ steps, flux }),
    };
  }

  /** The apps that a plan lists as stopping. Undefined if the run takes no working node away. */
  private async listStoppedApps({ snapshot }: Baseline): Promise<string[] | undefined> {
    const cluster = this.pool.cluster();
    const { config } = cluster;
    const members = Object.entries(config.members).filter(([, { role }]) => isWorker(role));
    const stopped = members.filter(([, { running }]) => running === false).map(([vm]) => vm);
    const down = [...stopped, ...this.leaving];
    const pods = knownValue(snapshot)?.pods ?? [];
    const hasServed = (vm: string): boolean =>
      pods.map(parsePod).some(({ isReady, node }) => isReady && node === vmHostName(config, vm));
    if (!down.some(hasServed)) return undefined;
    const [{ nodes }, volumes] = await Promise.all([
      cluster.observe(this.limits()),
      listPersistentVolumes(cluster.objects(this.limits())),
    ]);
    const workers = members.map(([vm]) => vm).filter((vm) => !down.includes(vm));
    const downtime = { when: "", down, workers, interruptsApi: false };
    return predictStoppedApps(config, { pods, volumes, nodes }, [downtime]).map(({ name }) => name);
  }

  private limits() {
    return within({ signal: this.signal, deadline: Infinity }, ANSWER_SECONDS);
  }
}

function describeFindings(heading: string, findings: readonly RunFinding[]): string {
  const texts = findings.map(({ what, remedy }) =>
    `${what}\n${remedy}`.trim().replaceAll("\n", "\n    "),
  );
  return [heading, ...capList(NAMED_FINDINGS, texts)].join("\n  ");
}
