/** Errors of the Kubernetes API. */
import { z } from "zod";
import { ProviderError } from "../../base/errors";
import { LOST_CLUSTER_REMEDY, goneHostRemedy } from "../../base/remedies";
import { ownCommand } from "../../contract/commands";
import { fromJson } from "../../contract/json";
import { DOCS } from "../../contract/manual";
import { connectionRemedy } from "./noAnswer";

const cause = z.object({ reason: z.string().default("") });
const status = z.object({
  message: z.string().default(""),
  reason: z.string().default(""),
  details: z.object({ causes: z.array(cause).nullish() }).nullish(),
});
const failedStatus = z.object({ kind: z.literal("Status"), status: z.literal("Failure") });

const UNAUTHORIZED =
  "The API does not accept the provider's certificate. Compare the clocks of this machine and of " +
  "the controllers. Then run up, which renews an expired certificate.";

export const ENDING_NAMESPACE_REMEDY =
  "The namespace is being deleted. Run up when it is gone. If it stays, finalizers hold it: " +
  `${DOCS}/gitops.md#a-namespace-that-stays-terminating`;

/** The API rejected a request. */
export class ApiFailure extends Error {
  constructor(
    /**
     * The HTTP status code. It is 201 if the API reports the refusal of an eviction as a success.
     */
    readonly code: number,
    /** The reason that Kubernetes gives: `NotFound`, `Conflict`, `TooManyRequests`. */
    readonly reason: string,
    message: string,
    /** More detailed reasons of Kubernetes: `NamespaceTerminating`. */
    readonly causes: readonly string[] = [],
  ) {
    super(message);
  }
}

/** Makes the error for a failed request. `body`: a Status object, or the text of a proxy. */
export function parseKubeApiError(code: number, body: string): ApiFailure {
  const { message, reason, details } = parsed(body);
  const causes = (details?.causes ?? []).map((one) => one.reason);
  return new ApiFailure(code, reason, message === "" ? `HTTP status ${code}` : message, causes);
}

/** Whether the body is a Status object that reports a failure. Ignores the HTTP status code. */
export function isFailureStatus(body: string): boolean {
  return fromJson(failedStatus, body) !== undefined;
}

/**
 * Runs the work, and turns errors of the API into errors of the provider. `what`: the object of the
 * request.
 */
export async function withKubeErrors<T>(
  what: string,
  cluster: string,
  work: () => Promise<T>,
): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    const reason = error.reason === "" ? `HTTP status ${error.code}` : error.reason;
    const said = `${what}: Kubernetes refused a request: ${reason}: ${error.message}`;
    throw new ProviderError("operation", said, remedyOf(error), `cluster ${cluster}`);
  }
}

function remedyOf(error: ApiFailure): string | undefined {
  if (error.code === 401) return UNAUTHORIZED;
  return isNamespaceEnding(error) ? ENDING_NAMESPACE_REMEDY : undefined;
}

/** No API has answered at all, so the failure says nothing about the object of the request. */
export class ApiSilence extends ProviderError {}

/** The error if no controller answers. Each cause begins with the name of its controller. */
export function noControllerError(
  cluster: string,
  causes: readonly string[],
  errors: readonly unknown[] = [],
): ProviderError {
  const what = `${cluster}: no controller of the cluster answers`;
  if (causes.length === 0) {
    return new ProviderError(
      "unreachable",
      `${what}: each is on a hypervisor that is in maintenance or forgotten`,
      "Until one is back, only VMs without a role can change: " +
        `${ownCommand("up -- --continue-on-error")}\n  ${goneHostRemedy("a host")}`,
      `cluster ${cluster}`,
    );
  }
  const controllers = causes.map((cause) => /^[\w.-]+(?=:| \()/.exec(cause)?.[0] ?? "NAME");
  const [first = "NAME"] = controllers;
  const remedy =
    connectionRemedy(errors, controllers) ??
    "If k0s is stopped on the controllers, up starts it, like systemctl start k0s. Otherwise, " +
      `check its log: ${ownCommand(`ssh ${first} journalctl -u k0s`)}\n  ${LOST_CLUSTER_REMEDY}`;
  const Failure = errors.some((error) => error instanceof ApiFailure) ? ProviderError : ApiSilence;
  return new Failure("unreachable", `${what}: ${causes.join("; ")}`, remedy, `cluster ${cluster}`);
}

/** Removes the rejected values that Kubernetes quotes, because they may derive from secrets. */
export function redactRejectedValues(message: string): string {
  return message
    .replace(/(for bound claims)\n[^]*/, "$1")
    .replace(
      /((?:Invalid|Unsupported|Duplicate) value): (?:"(?:[^"\\]|\\.)*"|[^"])*?(?=: |$)/g,
      "$1",
    )
    .replace(/\[(?:\w+=(?:"(?:[^"\\]|\\.)*"|\w+),?)+\]/g, "[]")
    .replace(/, got &.*/g, "");
}

function parsed(text: string): z.infer<typeof status> {
  return fromJson(status, text) ?? { message: text.trim().slice(0, 200), reason: "" };
}

const hasCode =
  (code: number) =>
  (error: unknown): error is ApiFailure =>
    error instanceof ApiFailure && error.code === code;

export const isNotFound = hasCode(404);
/** For `catch`: the result if the object does not exist. */
export const ifNotFound =
  <T>(result: T) =>
  (error: unknown): T => {
    if (isNotFound(error)) return result;
    throw error;
  };
/** Somebody else has changed the object since it was read. */
export const isConflict = hasCode(409);
/** A test of a JSON patch has failed. */
export const isHttpUnprocessable = hasCode(422);
/** The namespace is being deleted with all its pods. Nothing can be created or evicted there. */
export const isNamespaceEnding = (error: unknown): boolean =>
  error instanceof ApiFailure && error.causes.includes("NamespaceTerminating");
/** A PodDisruptionBudget does not allow the eviction now. */
export const isTooManyRequests = hasCode(429);
/** No verdict about the request: a webhook or an aggregated API is down, or the server is busy. */
export const isApiOutage = (error: unknown): error is ApiFailure =>
  isTooManyRequests(error) ||
  // Server-side apply reports an unknown field as an internal error.
  (error instanceof ApiFailure && error.code >= 500 && !error.message.includes("typed patch"));
/**
 * The pod cannot be evicted: Kubernetes does not support several PodDisruptionBudgets for one pod.
 * See pkg/registry/core/pod/storage/eviction.go.
 */
export const isMultiplePdbError = hasCode(201);
