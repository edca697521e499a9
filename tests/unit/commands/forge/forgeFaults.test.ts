/** The forge client with rate limits, broken connections, and pages of a proxy. */
import { Forge } from "../../../../src/commands/forge/api";
import { fetchBranchHead } from "../../../../src/commands/forge/api";
import { upsertStackComment } from "../../../../src/commands/forge/comments";
import { writeDriftIssue } from "../../../../src/commands/forge/driftIssue";
import { formatCommentMarker } from "../../../../src/commands/forge/marker";
import { ForgeApiError } from "../../../../src/commands/forge/request";
import { FakeForge } from "./fakeForge";
import type { Failure } from "./fakeForge";

const STACK = "site/prod";
const bodyOf = (kind: "preview" | "drift"): string =>
  formatCommentMarker({ kind, stack: STACK, commit: "c", hash: "h", entries: {} }, "key") +
  "\ntext";

let server: FakeForge;
let forge: Forge;
/** The seconds of each wait. */
let waits: number[];

beforeEach(async () => {
  server = await FakeForge.start("gitea");
  waits = [];
  forge = new Forge({
    apiUrl: server.apiUrl,
    repository: "me/site",
    token: "t",
    account: undefined,
    fallbackAccount: "another",
    wait: (seconds) => Promise.resolve(void waits.push(seconds)),
  });
});
afterEach(() => server.stop());

/** Its requests: the account, the comments, and the creation or the update. */
const write = (): Promise<string> => upsertStackComment(forge, 7, STACK, bodyOf("preview"), "key");
const drift = (body: string | undefined): Promise<string> =>
  writeDriftIssue(forge, STACK, { title: "Drift", body }, "key");
const posts = (): string[] => server.requests.filter((request) => request.startsWith("POST "));

async function errorOf(work: Promise<unknown>): Promise<ForgeApiError> {
  const error = await work.catch((failure: unknown) => failure);
  if (error instanceof ForgeApiError) return error;
  throw new Error(`no ForgeApiError: ${String(error)}`);
}

const DATE = "Sun, 01 Mar 2026 10:00:00 GMT";
const inSeconds = (seconds: number): string => String(Date.parse(DATE) / 1000 + seconds);

describe.each<[string, Failure, number]>([
  ["429 with Retry-After", { status: 429, headers: { "retry-after": "7" } }, 7],
  ["403 with Retry-After", { status: 403, headers: { "retry-after": "30" } }, 30],
  [
    "Retry-After as a date",
    { status: 429, headers: { date: DATE, "retry-after": "Sun, 01 Mar 2026 10:00:45 GMT" } },
    45,
  ],
  [
    "403 without remaining requests",
    {
      status: 403,
      headers: { date: DATE, "x-ratelimit-remaining": "0", "x-ratelimit-reset": inSeconds(90) },
    },
    90,
  ],
  [
    "403 that only says so",
    { status: 403, text: '{"message":"You have exceeded a secondary rate limit."}' },
    60,
  ],
  ["429 with an unreadable time", { status: 429, headers: { "retry-after": "soon" } }, 60],
  ["429 with a cut body", { status: 429, headers: { "retry-after": "0" }, isCut: true }, 1],
])("a rate limit: %s", (_, limit, seconds) => {
  test("each request waits and is repeated, and the account stays the token's", async () => {
    server.failures = [limit, 0, limit, 0, limit];
    expect(await write()).toBe("created");
    server.failures = [limit, 0, 0, limit];
    expect(await write()).toBe("updated");
    expect(waits).toEqual(Array(5).fill(seconds));
    expect(server.comments).toHaveLength(1);
  });
});

test("a rate limit that lasts long is an error that says how long", async () => {
  server.failures = [{ status: 403, headers: { "retry-after": "3000" } }];
  const error = await errorOf(write());
  expect(error.message).toMatch(/^GET \/api\/v1\/user: 403/);
  expect(error.remedy).toBe("The forge limits the rate of requests. Try again in 50 min.");
  expect(waits).toEqual([]);
});

test("a rate limit that never ends is an error", async () => {
  server.failures = Array<number>(20).fill(429);
  expect((await errorOf(write())).remedy).toContain("limits the rate");
  expect(server.failures.length).toBeGreaterThan(0);
});

test("a 403 with remaining requests is a missing permission", async () => {
  const headers = { "x-ratelimit-remaining": "999", "x-ratelimit-reset": inSeconds(5) };
  server.failures = [0, 0, { status: 403, headers }];
  expect((await errorOf(write())).remedy).toContain("pull-requests: write");
  expect(waits).toEqual([]);
});

test("a 401 names the cancellation of the job as a cause", async () => {
  server.failures = [401];
  expect((await errorOf(write())).remedy).toContain("when the job is cancelled");
});

const PAGE = { status: 200, headers: { "content-type": "text/html" }, text: "<html>Sign in" };

describe.each<[string, Failure, RegExp]>([
  ["a connection that ends within the body", { status: 200, isCut: true }, /answer is incomplete/],
  ["an HTML page with status 200", PAGE, /200: the answer \(text\/html\) is not that of the API/],
  ["other JSON with status 200", { status: 200 }, /is not that of the API/],
  ["an empty answer", { status: 200, text: "" }, /is not that of the API/],
  ["an error of a proxy", { ...PAGE, status: 502 }, /: 502/],
])("%s", (_, failure, message) => {
  test("reads and updates are repeated", async () => {
    await write();
    server.failures = [failure, 0, failure, 0, failure];
    expect(await write()).toBe("updated");
    expect(server.failures).toEqual([]);
    expect(server.comments).toHaveLength(1);
  });

  test("if it persists, it is an error, and not an empty list", async () => {
    server.failures = [0, failure, failure, failure];
    expect((await errorOf(write())).message).toMatch(message);
    server.failures = [failure, failure, failure];
    expect((await errorOf(fetchBranchHead(forge, "main"))).message).toMatch(message);
    expect(posts()).toEqual([]);
  });

  test("a comment or an issue that was created all the same is found", async () => {
    server.failures = [0, 0, { ...failure, isDone: true }];
    expect(await write()).toBe("created");
    server.failures = [0, 0, { ...failure, isDone: true }];
    expect(await drift(bodyOf("drift"))).toBe("opened");
    expect([server.comments.length, server.issues.length]).toEqual([1, 1]);
  });

  test("a comment that has not arrived is an error, and is not sent again", async () => {
    server.failures = [0, 0, failure];
    expect((await errorOf(write())).message).toMatch(message);
    expect(posts()).toHaveLength(1);
    expect(await write()).toBe("created");
  });
});

test("a redirect is not followed, and the remedy names the setting", async () => {
  server.failures = [{ status: 302, headers: { location: "/user/login" } }];
  expect((await errorOf(write())).remedy).toContain("GITHUB_API_URL");
  expect(server.requests).toHaveLength(1);
});

test("an issue that could not be closed gets only one closing comment", async () => {
  await drift(bodyOf("drift"));
  server.failures = [0, 0, 0, 403];
  await errorOf(drift(undefined));
  await drift(undefined);
  expect(server.issues).toMatchObject([{ state: "closed" }]);
  expect(server.comments.length).toBeLessThanOrEqual(1);
});
