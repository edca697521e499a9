/**
 * The time limit of a wait for pods. Its clock stops while any node pulls an image, because that
 * time depends on the user's line. With a limit of 15 minutes and 25 minutes of pulls, the wait
 * ends after 40 minutes.
 *
 * The pulls of other pods count too. All nodes share the line, a kubelet pulls one image at a time,
 * and a pod can depend on a pod that the wait does not know, such as the provisioner of its volume.
 */
import { printable } from "../../base/printable";
import { pause } from "../../base/wait";
import type { Limits } from "../../base/wait";
import { capList } from "../../contract/plural";
import type { ImagePull, ImagePullSource } from "./imagePulls";

/** The clock stops for at most this time in total. In a busy cluster, the pulls may never end. */
export const MAX_PULL_SECONDS = 2 * 3600;
const LOOK_EVERY_MS = 10_000;
const NAMED_FAILURES = 3;
const MAX_CAUSE_LENGTH = 300;

/** Selects the pulls that a wait is about. The status line prefers them. */
export type PullFilter = (pull: ImagePull) => boolean;

export class PodWaitLimit {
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
  ) {
    this.earliest = Date.now() + seconds * 1000;
    this.lookEveryMs = Math.min(LOOK_EVERY_MS, (seconds * 1000) / 4);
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
    if (Date.now() - this.lookedAt < this.lookEveryMs) return;
    const pulls = await this.cluster.imagePulls(this.bind(this.call)).catch(() => this.failing);
    this.stoppedMs = this.stoppedUntilNow();
    this.lookedAt = Date.now();
    this.running = pulls.filter(({ failure }) => failure === undefined);
    this.failing = pulls.filter(({ failure }) => failure !== undefined);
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

  private stoppedUntilNow(): number {
    return this.stoppedMs + (this.running.length > 0 ? Date.now() - this.lookedAt : 0);
  }
}

const withoutDigest = (image: string): string => printable(image.replace(/@.*/, ""));

/** The last part of the name, with the tag. The registry and the path would fill a status line. */
const imageName = ({ image }: ImagePull): string => withoutDigest(image).replace(/.*\//, "");

/** Makes a message of the cluster fit for one line of an error. */
export function shortReason(reason: string): string {
  const text = printable(reason).trim().replace(/:\s*$/, "");
  return text.length > MAX_CAUSE_LENGTH ? `${text.slice(0, MAX_CAUSE_LENGTH)}…` : text;
}
