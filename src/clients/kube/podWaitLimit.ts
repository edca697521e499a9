/**
 * The time limit of a wait for pods. Its clock stops while any node pulls an image, because that
 * time depends on the user's line. With a limit of 15 minutes and 25 minutes of pulls, the wait
 * ends after 40 minutes.
 *
 * The pulls of other pods count too. All nodes share the line, a kubelet pulls one image at a time,
 * and a pod can depend on a pod that the wait does not know, such as the provisioner of its volume.
 *
 * It also finds the pods that are stuck. A wait that needs one of them ends at once.
 */
import { ProviderError } from "../../base/errors";
import { printable } from "../../base/printable";
import { pause } from "../../base/wait";
import type { Limits } from "../../base/wait";
import { capList } from "../../contract/plural";
import type { DeadEnd } from "./deadEnds";
import type { ImagePull, ImagePullSource } from "./imagePulls";

/** The clock stops for at most this time in total. In a busy cluster, the pulls may never end. */
export const MAX_PULL_SECONDS = 2 * 3600;
const LOOK_EVERY_MS = 10_000;
/** While a container is at a dead end, the next look may end the wait. */
const LOOK_AGAIN_MS = 2_500;
const NAMED_FAILURES = 3;
const MAX_CAUSE_LENGTH = 300;

/** Selects the pulls that a wait is about. The status line prefers them. */
export type PullFilter = (pull: ImagePull) => boolean;

/** A pod with a container that has stayed at a dead end for its time of grace. */
export type StuckPod = ImagePull & { deadEnd: DeadEnd };

export class PodWaitLimit {
  /** As of the last look. */
  stuck: readonly StuckPod[] = [];
  /** When each container that is at a dead end was first seen there. */
  private deadSince = new Map<string, number>();
  private nextLookAt: number;
  /** The deadline without any pull. */
  private readonly earliest: number;
  private readonly lookEveryMs: number;
  private lookedAt = Date.now();
  /** How long the clock was stopped until the last look. */
  private stoppedMs = 0;
  private running: ImagePull[] = [];
  private failing: ImagePull[] = [];

  /** The deadline of `call` is never extended. */
  constructor(
    private readonly call: Limits,
    private readonly cluster: ImagePullSource,
    readonly seconds: number,
    firstLookMs = LOOK_EVERY_MS,
  ) {
    this.earliest = Date.now() + seconds * 1000;
    this.lookEveryMs = Math.min(LOOK_EVERY_MS, (seconds * 1000) / 4);
    this.nextLookAt = this.lookedAt + Math.min(firstLookMs, this.lookEveryMs);
  }

  /** Milliseconds since the epoch. It moves while an image is pulled. */
  get deadline(): number {
    return Math.min(this.latest, this.earliest + this.stoppedUntilNow());
  }

  /** The deadline if the pulls never end. */
  get latest(): number {
    return Math.min(this.call.deadline, this.earliest + MAX_PULL_SECONDS * 1000);
  }

  /** The same limits with a deadline that follows this one. A copy of them has a fixed deadline. */
  bind<T extends Limits>(limits: T): T {
    return Object.defineProperty({ ...limits }, "deadline", { get: () => this.deadline });
  }

  /**
   * Reads the pulls, unless it has done so recently. A wait calls it after each failed attempt, so
   * a short wait costs no request. The clock runs while the pulls cannot be read.
   */
  async look(): Promise<void> {
    if (Date.now() < this.nextLookAt) return;
    const read = await this.cluster.imagePulls(this.bind(this.call)).catch(() => undefined);
    const pulls = read ?? this.failing;
    this.stoppedMs = this.stoppedUntilNow();
    this.lookedAt = Date.now();
    this.running = pulls.filter(({ failure }) => failure === undefined);
    this.failing = pulls.filter(({ failure }) => failure !== undefined);
    this.stuck = this.confirmDeadEnds(read ?? []);
    const isInDoubt = this.deadSince.size > this.stuck.length;
    this.nextLookAt =
      this.lookedAt + Math.min(this.lookEveryMs, isInDoubt ? LOOK_AGAIN_MS : Infinity);
  }

  /**
   * Runs work that cannot call `look` itself, such as a program, and aborts its signal at the
   * deadline. `onLook` can show a status line.
   */
  async supervise<T>(work: (limits: Limits) => Promise<T>, onLook: () => void): Promise<T> {
    const ended = new AbortController();
    const signal = AbortSignal.any([this.call.signal, ended.signal]);
    const watch = async (): Promise<void> => {
      while (!signal.aborted && Date.now() < this.deadline) {
        await this.look();
        if (!ended.signal.aborted) onLook();
        await pause(Math.min(this.lookEveryMs, this.deadline - Date.now()), signal);
      }
      ended.abort();
    };
    void watch();
    try {
      return await work({ signal, deadline: this.latest });
    } finally {
      ended.abort();
    }
  }

  /** For a status line: `, while kw1 pulls IMAGE`. Empty if no pull runs or fails. */
  progress(isAwaited: PullFilter = () => false): string {
    const all = [...this.running, ...this.failing];
    const pull = all.find(isAwaited) ?? all[0];
    if (pull === undefined) return "";
    const { node, failure } = pull;
    const image = imageName(pull);
    if (pull.deadEnd !== undefined) return `, while ${pull.deadEnd.what}`;
    if (failure !== undefined) {
      return `, while ${node} cannot pull ${image} (${shortReason(failure)})`;
    }
    const first = imageName(this.running.find((one) => one.node === node) ?? pull);
    return `, while ${node} pulls ${image}${first === image ? "" : ` after ${first}`}`;
  }

  /** For the error at the deadline: the failing pulls, and a pull that has not ended. */
  reasons(): string[] {
    const failures = this.failing.map(({ pod, container, failure = "" }) => {
      return `pod ${pod.namespace}/${pod.name}: container ${container}: ${shortReason(failure)}`;
    });
    const unfinished = this.running
      .slice(0, 1)
      .map(({ node, image }) => `${node} still pulls ${withoutDigest(image)}`);
    return [...capList(NAMED_FAILURES, failures), ...unfinished];
  }

  private confirmDeadEnds(pulls: readonly ImagePull[]): StuckPod[] {
    const earlier = this.deadSince;
    this.deadSince = new Map();
    return pulls.flatMap(({ deadEnd, ...pull }) => {
      if (deadEnd === undefined) return [];
      const key = `${pull.pod.namespace}/${pull.pod.name}/${pull.container} ${deadEnd.demand}`;
      const since = earlier.get(key) ?? this.lookedAt;
      this.deadSince.set(key, since);
      return this.lookedAt - since < deadEnd.graceMs ? [] : { ...pull, deadEnd };
    });
  }

  private stoppedUntilNow(): number {
    return this.stoppedMs + (this.running.length > 0 ? Date.now() - this.lookedAt : 0);
  }
}

/** `pod web-1: container web: the image web:2 does not exist` */
export const describeStuckPod = ({ pod, container, deadEnd }: StuckPod): string =>
  `pod ${pod.name}: container ${container}: ${deadEnd.what}`;

/** The error of a wait that a stuck pod ends. `what`: the object and what it waits for. */
export const stuckPodError = (what: string, stuck: StuckPod, place?: string): ProviderError =>
  new ProviderError(
    "operation",
    `${what}\n  ${describeStuckPod(stuck)}`,
    `${stuck.deadEnd.remedy} Then repeat the command.`,
    place,
  );

const withoutDigest = (image: string): string => printable(image.replace(/@.*/, ""));

/** The last part of the name, with the tag. The registry and the path would fill a status line. */
const imageName = ({ image }: ImagePull): string => withoutDigest(image).replace(/.*\//, "");

/** Makes a message of the cluster fit for one line of an error. */
export function shortReason(reason: string): string {
  const text = printable(reason).trim().replace(/:\s*$/, "");
  return text.length > MAX_CAUSE_LENGTH ? `${text.slice(0, MAX_CAUSE_LENGTH)}…` : text;
}
