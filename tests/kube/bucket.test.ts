/** `backup setup` tries an address with the real restic, before it writes the site. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { IncomingMessage, ServerResponse } from "node:http";
import { delimiter } from "node:path";
import { buffer } from "node:stream/consumers";
import { z } from "zod";
import { withPrivateDirectory } from "../../src/base/privateDirectory";
import { Restic } from "../../src/backups/clients/restic";
import { ensureRestic } from "../../dev/lab/kubernetes/backupPrograms";
import { createRepository, requireUsable } from "../../src/backups/commands/setup/repositories";
import { messageWithRemedy } from "../../src/commands/terminal/errors";

const KEYS = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "key", RESTIC_PASSWORD: "tests" };
const stored = new Map<string, Buffer>();
/** Such an endpoint takes the whole path for the name of an object, but ignores it in a list. */
let isBucketInHostName = true;

function listObjects(prefix: string): string {
  const entries = [...stored]
    .filter(([key]) => key.startsWith(prefix))
    .map(([key, { length }]) => `<Contents><Key>${key}</Key><Size>${length}</Size></Contents>`);
  return `<ListBucketResult><IsTruncated>false</IsTruncated>${entries.join("")}</ListBucketResult>`;
}

async function answer(request: IncomingMessage, response: ServerResponse) {
  const { pathname, searchParams } = new URL(request.url ?? "", "http://store");
  const key = pathname.replace(isBucketInHostName ? "/" : "/backups/", "");
  const body = await buffer(request);
  const headers = { ETag: '"1"', "Last-Modified": new Date().toUTCString() };
  const prefix = searchParams.get("prefix");
  if (searchParams.has("location")) return response.end("<LocationConstraint/>");
  if (prefix !== null) return response.end(listObjects(prefix));
  if (request.method === "PUT") {
    // A signed upload has a line before its data.
    const size = Number(request.headers["x-amz-decoded-content-length"] ?? 0);
    stored.set(key, size > 0 ? body.subarray(body.indexOf("\n") + 1).subarray(0, size) : body);
    return response.writeHead(200, headers).end();
  }
  const found = stored.get(key);
  if (found === undefined) return response.writeHead(404).end();
  return response.writeHead(200, { ...headers, "Content-Length": found.length }).end(found);
}

const store = createServer((request, response) => void answer(request, response));
const path = process.env["PATH"];

beforeAll(async () => {
  process.env["PATH"] = [await ensureRestic(), path].join(delimiter);
  await once(store.listen(0, "127.0.0.1"), "listening");
}, 600_000);
afterAll(() => {
  store.close();
  process.env["PATH"] = path;
});

test("an endpoint with the bucket in its host name is refused, and the remedy works", async () => {
  const { port } = z.object({ port: z.number() }).parse(store.address());
  const access = { repository: `s3:http://127.0.0.1:${port}/backups/site`, credentials: KEYS };
  const attempt = () =>
    withPrivateDirectory(async (scratch) => {
      const restic = new Restic(access, { scratch, signal: new AbortController().signal });
      const id = requireUsable(access.repository, await restic.probe());
      if (id === undefined) await createRepository(restic);
    }).catch(messageWithRemedy);
  expect(await attempt()).toMatch(/created, but cannot be opened[^]*must not contain the bucket/);
  expect(await attempt()).toMatch(/nothing was changed[^]*must not contain the bucket/);
  isBucketInHostName = false;
  expect(await attempt()).toBeUndefined();
});
