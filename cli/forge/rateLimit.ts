/**
 * How long a rate limit lasts, after GitHub's "Rate limits for the REST API". Gitea and Forgejo
 * have no limits, but a proxy in front of them may answer 429. Pure.
 */

/** GitHub asks for at least a minute if it names no time. */
const DEFAULT_SECONDS = 60;

/** The seconds until the request may be repeated. Undefined if the answer is not a rate limit. */
export function rateLimitSeconds(
  { status, headers }: Pick<Response, "status" | "headers">,
  message: string,
): number | undefined {
  const after = headers.get("retry-after");
  const isUsedUp = headers.get("x-ratelimit-remaining") === "0";
  const saysSo = after !== null || isUsedUp || /rate limit/i.test(message);
  if (status !== 429 && !(status === 403 && saysSo)) return undefined;

  // The clock of the server, because the clock of a runner may differ from it.
  const nowMs = Date.parse(headers.get("date") ?? "") || Date.now();
  const stated = [
    /^\d+$/.test(after ?? "") ? Number(after) : (Date.parse(after ?? "") - nowMs) / 1000,
    isUsedUp ? Number(headers.get("x-ratelimit-reset") ?? NaN) - nowMs / 1000 : NaN,
  ];
  return Math.max(1, Math.ceil(stated.find(Number.isFinite) ?? DEFAULT_SECONDS));
}
