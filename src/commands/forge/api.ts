/**
 * The part of the HTTP API that GitHub, Gitea and Forgejo have in common. Paths and fields follow
 * GitHub's REST API ("Issue comments", "Issues"). Gitea and Forgejo document the same names under
 * /api/v1. Only paging differs: GitHub and most lists of Gitea name the next page in the header
 * Link. Gitea returns all comments of one issue in a single answer without that header.
 */
import { z } from "zod";
import { PollAgain, poll, retry } from "../../base/wait";
import { ForgeApiError, isForgeRefusal, sendForgeRequest } from "./request";
import type { ForgeResponse, ForgeApiRequest } from "./request";

export interface GitForgeOptions {
  /** $GITHUB_API_URL. */
  apiUrl: string;
  /** OWNER/NAME. */
  repository: string;
  token: string;
  /** The account whose comments and issues are ours. Undefined: the account of the token. */
  account: string | undefined;
  /**
   * The account of the token, if the API does not reveal it. This is so for tokens of GitHub
   * Actions.
   */
  fallbackAccount: string;
  /** Waits, and tells the user why. */
  wait: (seconds: number, why: string) => Promise<void>;
}

/** For a request with an uncertain result. */
const ATTEMPTS = 3;
/** For the rate limits of one request: how often, and how long in total. */
const MAX_RATE_LIMITS = 5;
const MAX_LIMITED_SECONDS = 600;
/** An issue with more pages of comments has another problem. */
const MAX_PAGES = 200;

/** The answer to a change: the comment or the issue. */
const changed = z.union([z.object({ id: z.number() }), z.object({ number: z.number() })]);

export class Forge {
  private readonly api: string;

  constructor(private readonly options: GitForgeOptions) {
    this.api = options.apiUrl.replace(/\/+$/, "");
  }

  /** The login of the account whose comments and issues are ours. */
  async account(): Promise<string> {
    if (this.options.account !== undefined) return this.options.account;
    try {
      return (await this.get("/user", z.object({ login: z.string() }))).login;
    } catch (error) {
      // GitHub does not tell a workflow to which account its token belongs.
      const { fallbackAccount } = this.options;
      if (isForgeRefusal(error, 403, 404) && fallbackAccount !== "") return fallbackAccount;
      throw error;
    }
  }

  /** A path of the repository: `/issues/1`. */
  inRepository(path: string): string {
    const [owner = "", name = ""] = this.options.repository.split("/");
    return `/repos/${encodeURIComponent(owner)}/${encodeURIComponent(name)}${path}`;
  }

  async get<T>(path: string, schema: z.ZodType<T>): Promise<T> {
    return (await this.retried({ method: "GET", url: `${this.api}${path}`, schema })).body;
  }

  /**
   * Creates an object. A request with an uncertain result is never repeated, because the forge may
   * still be working on it. Instead, `exists` looks for the object.
   */
  async post(path: string, body: object, exists?: () => Promise<boolean>): Promise<void> {
    try {
      await this.admitted({ method: "POST", url: `${this.api}${path}`, body, schema: changed });
    } catch (error) {
      if (!isUncertain(error) || exists === undefined) throw error;
      for (let attempt = 1; attempt <= ATTEMPTS; attempt += 1) {
        await this.wait(attempt, error.message);
        if (await exists()) return;
      }
      throw error;
    }
  }

  async patch(path: string, body: object): Promise<void> {
    await this.retried({ method: "PATCH", url: `${this.api}${path}`, body, schema: changed });
  }

  wait(seconds: number, why: string): Promise<void> {
    return this.options.wait(seconds, why);
  }

  /** The items of all pages. */
  async list<T>(path: string, item: z.ZodType<T>): Promise<T[]> {
    const items: T[] = [];
    const schema = z.array(item).nullable();
    // GitHub and Gitea name the size of a page differently. Each ignores the other's name.
    let url: string | undefined = withQuery(`${this.api}${path}`, { per_page: "100", limit: "50" });
    for (let page = 0; url !== undefined && page < MAX_PAGES; page += 1) {
      const answer: ForgeResponse<T[] | null> = await this.retried({ method: "GET", url, schema });
      items.push(...(answer.body ?? []));
      url = this.ownUrl(answer.next);
    }
    return items;
  }

  /**
   * The URL of the next page. The token is sent only to this server, whatever the header contains.
   */
  private ownUrl(next: string | undefined): string | undefined {
    if (next === undefined) return undefined;
    const url = new URL(next, this.api);
    if (url.origin === new URL(this.api).origin) return url.href;
    // Behind a proxy, the server may have another name for itself.
    const here = new URL(this.api);
    return `${here.origin}${url.pathname}${url.search}`;
  }

  /** For requests that have the same effect if the forge gets them twice. */
  private async retried<T>(request: ForgeApiRequest<T>): Promise<ForgeResponse<T>> {
    return retry(
      { attempts: ATTEMPTS },
      () => this.admitted(request),
      isUncertain,
      (error, { count }) => this.wait(count, error.message),
    );
  }

  /** Repeats a request after a rate limit. */
  private async admitted<T>(request: ForgeApiRequest<T>): Promise<ForgeResponse<T>> {
    let total = 0;
    return poll({ attempts: MAX_RATE_LIMITS + 1 }, () =>
      sendForgeRequest(request, this.options.token).catch((error: unknown) => {
        if (!(error instanceof ForgeApiError) || error.failure.kind !== "limited") throw error;
        const { seconds } = error.failure;
        total += seconds;
        if (total > MAX_LIMITED_SECONDS) throw error;
        return new PollAgain(error, () => this.wait(seconds, error.message));
      }),
    );
  }
}

const isUncertain = (error: unknown): error is ForgeApiError =>
  error instanceof ForgeApiError && error.failure.kind === "uncertain";

function withQuery(url: string, more: Record<string, string>): string {
  const full = new URL(url);
  for (const [name, value] of Object.entries(more)) full.searchParams.set(name, value);
  return full.href;
}

const commitsSchema = z.array(z.object({ sha: z.string() }));

/** GitHub, Gitea and Forgejo list the commits of a branch in the same way, the newest first. */
export async function fetchBranchHead(forge: Forge, branch: string): Promise<string | undefined> {
  const query = new URLSearchParams({ sha: branch, per_page: "1", limit: "1" }).toString();
  const commits = await forge.get(forge.inRepository(`/commits?${query}`), commitsSchema);
  return commits[0]?.sha;
}
