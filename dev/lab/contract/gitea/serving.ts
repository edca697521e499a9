/**
 * Checks the running server: the API and Git over HTTP, as far as GitSeed and the lab's tests use
 * them.
 */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { z } from "zod";
import { STALE_PUSH_PATTERN } from "../../../../src/clients/git/commits";
import { holds, matches, same } from "../report";
import type { Report } from "../report";
import { WorkingCopy, listPath, succeeded } from "./client";
import type { Client } from "./client";

export interface Subject {
  /** The prefix of the checks' names. */
  title: string;
  client: Client;
  /** The directory for working copies. */
  directory: string;
  protect: (repository: string, branch: string) => Promise<void> | void;
}

const OWNER = "platform";
export const REPOSITORY = `${OWNER}/cluster`;

const permissions = z.object({ is_owner: z.boolean() });

export async function serving(report: Report, subject: Subject): Promise<void> {
  await owners(report, subject);
  await repositories(report, subject);
  const first = await pushing(report, subject);
  await comparing(report, subject, first);
  await protecting(report, subject);
  await passwords(report, subject);
}

async function owners(report: Report, { title, client }: Subject): Promise<void> {
  const { user } = client.account;
  const rights = (owner: string): string => `users/${user}/orgs/${owner}/permissions`;
  const isOwner = async (owner: string): Promise<boolean> =>
    permissions.parse(JSON.parse((await client.api("GET", rights(owner))).text)).is_owner;
  await report.step(`${title}: makes an organization, which the account owns`, async () => {
    const body = { username: OWNER, visibility: "private" };
    same(await client.status("GET", rights(OWNER)), 404, "rights in no organization");
    same(await client.status("POST", "orgs", body), 201);
    same(await isOwner(OWNER), true, "owner");
    same(await client.status("GET", `orgs/${OWNER}`), 200);
    same(await client.status("POST", "orgs", body), 422, "the same organization again");
  });
  // GetUserOrgsPermissions in routers/api/v1/org/org.go.
  await report.check(`${title}: answers for a user in place of an organization`, async () => {
    same(await isOwner(user), false, "owner");
  });
}

async function repositories(report: Report, { title, client }: Subject): Promise<void> {
  const own = `${client.account.user}/own`;
  for (const [path, repository] of [
    [`orgs/${OWNER}/repos`, REPOSITORY],
    ["user/repos", own],
  ] as const) {
    await report.step(`${title}: makes ${repository}, which is empty`, async () => {
      const name = repository.replace(/.*\//, "");
      const body = { name, private: true, auto_init: false, default_branch: "main" };
      same(await client.status("GET", `repos/${repository}`), 404, "before, by the API");
      same((await client.list(repository)).status, 404, "before, by Git");
      same(await client.status("POST", path, body), 201);
      same(await client.status("GET", `repos/${repository}`), 200);
      same(await client.heads(repository), {}, "heads");
      same(await client.status("POST", path, body), 409, "the same repository again");
    });
  }
  await report.check(`${title}: names are case-insensitive`, async () => {
    const written = REPOSITORY.toUpperCase();
    same(await client.status("GET", `repos/${written}`), 200);
    same(await client.heads(written), {}, "heads");
  });
}

/** Returns the first commit of the branch. */
async function pushing(report: Report, subject: Subject): Promise<string> {
  const { title, client, directory } = subject;
  const remote = client.remote(REPOSITORY);
  const head = async (): Promise<string | undefined> => (await client.heads(REPOSITORY))["main"];
  const ours = await WorkingCopy.create(join(directory, "ours"));
  const first = await ours.commit("one");
  await report.step(`${title}: a push makes the branch`, async () => {
    succeeded(await ours.push(remote));
    same(await head(), first);
  });
  await report.check(`${title}: a fast-forward, with a pack that Git sends in chunks`, async () => {
    // Git sends larger pushes in chunks, without their length.
    await ours.git("config", "http.postBuffer", "100000");
    const commit = await ours.commit(randomBytes(200_000).toString("base64"));
    succeeded(await ours.push(remote));
    same(await head(), commit);
  });
  const theirs = await WorkingCopy.clone(remote, join(directory, "theirs"));
  await report.check(`${title}: refuses a push that is not a fast-forward`, async () => {
    const commit = await theirs.commit("theirs");
    succeeded(await theirs.push(remote));
    await ours.commit("ours");
    matches((await ours.push(remote)).stderr, STALE_PUSH_PATTERN);
    same(await head(), commit);
  });
  await report.check(`${title}: refuses one of two concurrent pushes`, async () => {
    await ours.git("fetch", "--quiet", remote, "main");
    await ours.git("reset", "--quiet", "--hard", "FETCH_HEAD");
    await ours.commit("more of ours");
    const commit = await theirs.commit("more of theirs");
    ours.beforePush(`git -C '${theirs.path}' push --quiet '${remote}' HEAD:refs/heads/main`);
    matches((await ours.push(remote)).stderr, STALE_PUSH_PATTERN);
    same(await head(), commit);
  });
  return first;
}

/** The provider compares commits with Git, so it needs the history of the branch. */
async function comparing(report: Report, subject: Subject, first: string): Promise<void> {
  const { title, client, directory } = subject;
  await report.check(`${title}: serves the history of a branch, and no other`, async () => {
    const remote = client.remote(REPOSITORY);
    const other = await WorkingCopy.create(join(directory, "other"));
    const commit = await other.commit("other");
    succeeded(await other.push(remote, "other"));
    await other.git("fetch", "--quiet", remote, "main");
    const history = (await other.git("rev-list", "FETCH_HEAD")).split("\n");
    holds(history.includes(first), "an earlier commit");
    holds(!history.includes(commit), "a commit of another history");
  });
}

async function protecting(report: Report, subject: Subject): Promise<void> {
  const { title, client, directory, protect } = subject;
  await report.check(`${title}: says that a branch is protected`, async () => {
    const repository = `${client.account.user}/own`;
    const remote = client.remote(repository);
    const copy = await WorkingCopy.create(join(directory, "guarded"));
    const commit = await copy.commit("one");
    succeeded(await copy.push(remote));
    await protect(repository, "main");
    await copy.commit("two");
    matches((await copy.push(remote)).stderr, /protected branch/);
    same((await client.heads(repository))["main"], commit);
  });
}

async function passwords(report: Report, { title, client, directory }: Subject): Promise<void> {
  const { user, password } = client.account;
  const statuses = async (known: Client): Promise<number[]> => [
    await known.status("GET", `repos/${REPOSITORY}`),
    (await known.list(REPOSITORY)).status,
  ];
  await report.check(`${title}: asks Git for a password`, async () => {
    const { status, headers } = await fetch(`${client.url}${listPath(REPOSITORY)}`);
    same(status, 401);
    matches(headers.get("WWW-Authenticate") ?? "", /^Basic /);
  });
  await report.check(`${title}: refuses a wrong password`, async () => {
    const wrong = client.withPassword("wrong-password");
    same(await statuses(wrong), [401, 401]);
    const copy = await WorkingCopy.create(join(directory, "wrong"));
    await copy.commit("one");
    matches((await copy.push(wrong.remote(REPOSITORY))).stderr, /Authentication failed/);
  });
  await report.check(`${title}: changes the password of the account`, async () => {
    const renewed = client.withPassword(`${password}-2`);
    const change = (by: Client, to: Client): Promise<number> => {
      const account = { login_name: user, source_id: 0, password: to.account.password };
      return by.status("PATCH", `admin/users/${user}`, { ...account, must_change_password: false });
    };
    same(await change(client, renewed), 200);
    same([await statuses(client), await statuses(renewed)].flat(), [401, 401, 200, 200]);
    same(await change(renewed, client), 200);
  });
}
