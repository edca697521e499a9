/**
 * The Git server in the cluster, over HTTP. Uses Git's list of branches, and Gitea's API (v1) to
 * create repositories. All requests can be repeated.
 */
import { Agent, request as httpRequest } from "node:http";
import { z } from "zod";
import { pulumiCommand } from "../../contract/commands";
import type { Webhook } from "../../contract/resources/gitSeed";
import { setAgentConnector, sendHttpRequest } from "../kube/connection";
import type { HttpAnswer } from "../kube/connection";
import { ProviderError, errorText } from "../../base/errors";
import { printable } from "../../base/printable";
import { Wait, within } from "../../base/wait";
import type { Limits } from "../../base/wait";
import type { TcpStreamOpener } from "../kube/localPort";

const REQUEST_SECONDS = 60;

/** What a user may do in an organization. */
const permissions = z.looseObject({ is_owner: z.boolean() });

const hooks = z.array(
  z.looseObject({ id: z.number(), config: z.looseObject({ url: z.string() }) }),
);

export interface GitAccount {
  user: string;
  password: string;
}

/** OWNER/NAME */
export interface GitRepoName {
  owner: string;
  name: string;
}

export const parseRepositoryName = (text: string): GitRepoName => {
  const [owner = "", name = ""] = text.split("/");
  return { owner, name };
};

/**
 * Keeps connections over streams that are not sockets, such as port-forwards. Node's default
 * methods require sockets.
 */
class StreamAgent extends Agent {
  override keepSocketAlive(): boolean {
    return true;
  }

  override reuseSocket(): void {
    // A stream has nothing to reference again.
  }
}

export class GitServer {
  private readonly agent: Agent;

  constructor(
    /** For messages. */
    readonly title: string,
    readonly streams: TcpStreamOpener,
    readonly account: GitAccount,
    private readonly limits: Limits,
  ) {
    this.agent = new StreamAgent({ keepAlive: true, maxSockets: 1 });
    setAgentConnector(this.agent, () => streams.open(within(limits, REQUEST_SECONDS)));
  }

  close(): void {
    this.agent.destroy();
  }

  /** Branch -> commit. Undefined if the repository does not exist. */
  async heads({ owner, name }: GitRepoName): Promise<Map<string, string> | undefined> {
    const path = `/${owner}/${name}.git/info/refs?service=git-upload-pack`;
    const answer = await this.request("GET", path);
    if (answer.status === 404) return undefined;
    this.require(answer, `reading the branches of ${owner}/${name}`);
    return parseBranchHeads(answer.body);
  }

  /**
   * Creates the repository if it does not exist, and an organization as its owner. Throws if the
   * organization belongs to somebody else. `isPublic` also opens a repository that exists.
   * `isSeen`: the caller has just read its branches.
   */
  async ensureRepository(
    repository: GitRepoName,
    branch: string,
    isPublic = false,
    isSeen = false,
  ): Promise<void> {
    const { owner, name } = repository;
    const isOwn = owner.toLowerCase() === this.account.user.toLowerCase();
    if (!isOwn) await this.ensureOrganization(owner);
    const made = `repos/${owner}/${name}`;
    if (!isSeen && (await this.get(made)) === undefined) {
      const body = { name, private: true, auto_init: false, default_branch: branch };
      await this.make(isOwn ? "user/repos" : `orgs/${owner}/repos`, body, made);
    }
    if (!isPublic) return;
    // A private organization hides its public repositories.
    if (!isOwn) await this.change("PATCH", `orgs/${owner}`, { visibility: "public" });
    await this.change("PATCH", made, { private: false });
  }

  /** Requires a login for the repository, if it exists. */
  async makePrivate({ owner, name }: GitRepoName): Promise<void> {
    const path = `repos/${owner}/${name}`;
    if ((await this.get(path)) !== undefined) await this.change("PATCH", path, { private: true });
  }

  /** The ids of the repository's webhooks that call the URL. */
  async webhooks({ owner, name }: GitRepoName, url: string): Promise<number[]> {
    const all = hooks.parse((await this.get(`repos/${owner}/${name}/hooks?limit=50`)) ?? []);
    return all.filter(({ config }) => config.url === url).map(({ id }) => id);
  }

  /** Replaces the webhook `before`. Keeps all others, and one that calls the URL already. */
  async setWebhook(repository: GitRepoName, wanted?: Webhook, before?: Webhook): Promise<void> {
    const path = `repos/${repository.owner}/${repository.name}/hooks`;
    if (wanted !== undefined && (await this.webhooks(repository, wanted.url)).length === 0) {
      const config = { content_type: "json", url: wanted.url, secret: wanted.token };
      await this.change("POST", path, { type: "gitea", events: ["push"], active: true, config });
    }
    if (before === undefined || before.url === wanted?.url) return;
    for (const id of await this.webhooks(repository, before.url)) {
      await this.change("DELETE", `${path}/${id}`);
    }
  }

  private async change(method: string, path: string, body?: object): Promise<void> {
    const answer = await this.request(method, `/api/v1/${path}`, body && JSON.stringify(body));
    this.require(answer, `changing ${path}`);
  }

  /** Changes the password of the account, which must be an administrator. */
  async setPassword(password: string): Promise<void> {
    const { user } = this.account;
    // Gitea requires `login_name`, and uses it only for accounts of other services.
    const body = { login_name: user, source_id: 0, password, must_change_password: false };
    const path = `/api/v1/admin/users/${user}`;
    const answer = await this.request("PATCH", path, JSON.stringify(body));
    this.require(answer, `changing the password of ${user}`);
  }

  /**
   * Creates the organization, or checks that the account owns it. The owner of a repository can
   * push to it, and Flux applies what is pushed as cluster-admin. A successful push proves nothing,
   * because an administrator can push everywhere.
   */
  private async ensureOrganization(owner: string): Promise<void> {
    const rights = `users/${this.account.user}/orgs/${owner}/permissions`;
    const found = await this.get(rights);
    if (found === undefined) {
      const body = { username: owner, visibility: "private" };
      await this.make("orgs", body, `orgs/${owner}`);
    }
    // Gitea also answers for a user account, which has no owner.
    const { is_owner: isOwner } = permissions.parse(found ?? (await this.get(rights)));
    if (!isOwner) throw foreignOwner(this.title, this.account.user, owner);
  }

  private async get(path: string): Promise<unknown> {
    const answer = await this.request("GET", `/api/v1/${path}`);
    if (answer.status === 404) return undefined;
    this.require(answer, `reading ${path}`);
    return JSON.parse(answer.body);
  }

  /**
   * Creates an object, unless another run has just created it. Gitea answers 409 or 422 in that
   * case, but also answers 422 to invalid names.
   */
  private async make(path: string, body: object, made: string): Promise<void> {
    const answer = await this.request("POST", `/api/v1/${path}`, JSON.stringify(body));
    const mayExist = [409, 422].includes(answer.status);
    if (mayExist && (await this.get(made)) !== undefined) return;
    this.require(answer, `making ${made}`);
  }

  private require({ status, body }: HttpAnswer, doing: string): void {
    if (status >= 200 && status < 300) return;
    const { title, account } = this;
    if (status === 401) throw wrongGitPasswordError(title, account.user);
    const said = printable(messageIn(body)).slice(0, 200);
    throw new ProviderError(
      "operation",
      `${title}: ${doing} failed: HTTP status ${status}${said === "" ? "" : `: ${said}`}`,
      status === 403
        ? `Give the user ${account.user} rights on the repository, or use another user.`
        : undefined,
    );
  }

  private async request(method: string, path: string, body?: string): Promise<HttpAnswer> {
    const limits = within(this.limits, REQUEST_SECONDS);
    const wait = new Wait(this.title, {
      ...limits,
      deadline: Math.min(limits.deadline, this.limits.deadline),
    });
    wait.doing = () => "waiting for the Git server";
    const { user, password } = this.account;
    const credentials = Buffer.from(`${user}:${password}`).toString("base64");
    const headers = {
      Authorization: `Basic ${credentials}`,
      ...(body !== undefined && { "Content-Type": "application/json" }),
    };
    const { agent } = this;
    const options = { agent, host: "git", method, path, headers, signal: wait.signal };
    const answer = sendHttpRequest((onResponse) => httpRequest(options, onResponse), body);
    return wait.until(answer).catch((error: unknown) => {
      if (error instanceof ProviderError) throw error;
      throw new ProviderError(
        "unreachable",
        `${this.title}: the Git server does not answer: ${printable(errorText(error))}`,
      );
    });
  }
}

function foreignOwner(title: string, user: string, owner: string): ProviderError {
  return new ProviderError(
    "foreign",
    `${title}: ${owner} is not an organization that ${user} owns; nothing was pushed`,
    "Its owners could change everything in the cluster. Check them in Gitea. If you trust " +
      `them, add ${user} to the team Owners of the organization. Otherwise, delete ${owner}, or ` +
      "set another owner in gitops.repository.",
  );
}

/** The error for a login that the Git server rejects. `title`: the server, for the message. */
export function wrongGitPasswordError(title: string, user: string): ProviderError {
  return new ProviderError(
    "authentication",
    `${title}: the Git server rejects the password of ${user}`,
    "Set the password that the server has: " +
      `${pulumiCommand("config set", "--secret giteaPassword")}. Or restart ` +
      "the pod of the server: it takes the password of its Secret.",
  );
}

function messageIn(body: string): string {
  try {
    const parsed = z.looseObject({ message: z.string() }).safeParse(JSON.parse(body));
    return parsed.data?.message ?? "";
  } catch {
    return body.trim();
  }
}

const HEADS = "refs/heads/";

/**
 * Branches in the answer of a Git server: pkt-lines of `COMMIT REF`, the first with capabilities
 * behind a NUL (gitprotocol-http(5), gitprotocol-pack(5)). Pure.
 */
export function parseBranchHeads(body: string): Map<string, string> {
  const heads = new Map<string, string>();
  // Lengths count bytes.
  const bytes = Buffer.from(body).toString("latin1");
  let at = 0;
  while (at + 4 <= bytes.length) {
    const length = Number.parseInt(bytes.slice(at, at + 4), 16);
    if (Number.isNaN(length)) break;
    const line = length < 4 ? "" : bytes.slice(at + 4, at + length);
    at += Math.max(4, length);
    const [, commit, ref] = /^([0-9a-f]{40,64}) ([^\0\n]+)/.exec(line) ?? [];
    if (commit === undefined || ref?.startsWith(HEADS) !== true) continue;
    heads.set(Buffer.from(ref.slice(HEADS.length), "latin1").toString(), commit);
  }
  return heads;
}
