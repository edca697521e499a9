/** One request to the forge. Its result is an answer of the expected shape, or a ForgeApiError. */
import { z } from "zod";
import { parseJson } from "../../contract/json";
import { CliError, EXIT, errorText } from "../terminal/errors";

export type ForgeRequestFailure =
  /** The forge has not carried out the request, and would refuse it again. */
  | { kind: "refused"; status: number }
  /** The forge has not carried out the request, and accepts it later. */
  | { kind: "limited"; seconds: number }
  /** The forge may have carried out the request. */
  | { kind: "uncertain" };

export class ForgeApiError extends CliError {
  constructor(
    readonly failure: ForgeRequestFailure,
    what: string,
    remedy?: string,
  ) {
    super(what, EXIT.failed, remedy);
  }
}

export const isForgeRefusal = (error: unknown, ...statuses: number[]): boolean =>
  error instanceof ForgeApiError &&
  error.failure.kind === "refused" &&
  statuses.includes(error.failure.status);

export interface ForgeApiRequest<T> {
  method: "GET" | "POST" | "PATCH";
  url: string;
  body?: object;
  /** The shape of the answer. */
  schema: z.ZodType<T>;
}

export interface ForgeResponse<T> {
  body: T;
  /** The URL of the next page. */
  next: string | undefined;
}

const TIMEOUT_MS = 30_000;
const UNCERTAIN: ForgeRequestFailure = { kind: "uncertain" };

/** Sends the request once, and parses the answer. Throws a ForgeApiError. */
export async function sendForgeRequest<T>(
  request: ForgeApiRequest<T>,
  token: string,
): Promise<ForgeResponse<T>> {
  const { pathname, origin } = new URL(request.url);
  const what = `${request.method} ${pathname}`;
  const response = await start(request, token).catch((error: unknown) => {
    const text = `${what}: no answer from ${origin}: ${causeOf(error)}`;
    throw new ForgeApiError(UNCERTAIN, text, NO_ANSWER);
  });
  const answered = `${what}: ${response.status}`;
  if (!response.ok) throw errorOf(answered, response, await response.text().catch(() => ""));
  const text = await response.text().catch((error: unknown) => {
    const cut = `${answered}: the answer is incomplete: ${causeOf(error)}`;
    throw new ForgeApiError(UNCERTAIN, cut, TRY_AGAIN);
  });
  const parsed = request.schema.safeParse(parseJson(text));
  if (parsed.success) return { body: parsed.data, next: nextPage(response.headers.get("link")) };
  const [type] = (response.headers.get("content-type") ?? "no type").split(";");
  const other = `${answered}: the answer (${type}) is not that of the API`;
  throw new ForgeApiError(UNCERTAIN, other, NOT_THE_API);
}

function start({ method, url, body }: ForgeApiRequest<unknown>, token: string): Promise<Response> {
  return fetch(url, {
    method,
    headers: {
      accept: "application/json",
      authorization: `Bearer ${token}`,
      "user-agent": "pulumi-microvm",
      ...(body !== undefined && { "content-type": "application/json" }),
    },
    ...(body !== undefined && { body: JSON.stringify(body) }),
    // The token is sent only to the configured address.
    redirect: "manual",
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
}

function errorOf(answered: string, response: Response, text: string): ForgeApiError {
  const { status } = response;
  const message = z.object({ message: z.string() }).safeParse(parseJson(text)).data?.message ?? "";
  const what = message === "" ? answered : `${answered}: ${message}`;
  const seconds = rateLimitSeconds(response, message);
  if (seconds !== undefined) {
    const minutes = Math.ceil(seconds / 60);
    const remedy = `The forge limits the rate of requests. Try again in ${minutes} min.`;
    return new ForgeApiError({ kind: "limited", seconds }, what, remedy);
  }
  if (status >= 500) return new ForgeApiError(UNCERTAIN, what, TRY_AGAIN);
  const remedy = status < 400 ? NOT_THE_API : REMEDY[status];
  return new ForgeApiError({ kind: "refused", status }, what, remedy);
}

const TRY_AGAIN = "Try again later.";

/** By default, Node ignores HTTPS_PROXY and the CAs of the system. */
const NO_ANSWER =
  "Behind a proxy, set NODE_USE_ENV_PROXY=1 (Node 22.21 or newer); for a private CA, set " +
  "NODE_EXTRA_CA_CERTS to its file.";

const NOT_THE_API =
  "Check GITHUB_API_URL (Gitea and Forgejo: it ends with /api/v1) and GITHUB_REPOSITORY. A proxy " +
  "must pass requests to the API without a login page.";

const REMEDY: Readonly<Record<number, string>> = {
  401:
    "The token of a job expires when the job is cancelled. If it was not cancelled, pass the " +
    "workflow's own token as GITHUB_TOKEN.",
  403:
    "Give the job permissions: pull-requests: write for a comment, issues: write for drift, " +
    "actions: read for queue.",
  404: "Check GITHUB_API_URL and GITHUB_REPOSITORY, and that the token may read the repository.",
};

function causeOf(error: unknown): string {
  const cause = error instanceof Error ? error.cause : undefined;
  return cause instanceof Error ? cause.message : errorText(error);
}

/** `<URL>; rel="next", ...` (RFC 8288). */
function nextPage(header: string | null): string | undefined {
  for (const [, url, parameters = ""] of (header ?? "").matchAll(/<([^>]*)>([^<]*)/g)) {
    if (/;\s*rel="?next"?(\s|;|,|$)/.test(parameters)) return url;
  }
  return undefined;
}

/** GitHub asks for at least a minute if it names no time. */
const DEFAULT_SECONDS = 60;

/**
 * How long a rate limit lasts, after GitHub's "Rate limits for the REST API". Gitea and Forgejo
 * have no limits, but a proxy in front of them may answer 429. Undefined for any other answer.
 */
function rateLimitSeconds(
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
