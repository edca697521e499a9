/** Which phases of a command share their connections, and that all of them are closed. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { localConfigSchema } from "../../../src/base/configSchema";
import { FactsCache } from "../../../src/clients/host/facts/cache";
import { MachineClient } from "../../../src/clients/host/host";
import { ClusterClient } from "../../../src/clients/k0s/access";
import { beginLoginsForPush } from "../../../src/commands/deploy/earlyLogins";
import { resourceToken } from "../../../src/commands/pulumi/resources";
import {
  keepLoginsOf,
  withLoginsOf,
  withSharedLogins,
} from "../../../src/commands/stack/sharedLogins";
import { withOpenHosts } from "../../../src/commands/stack/stackHosts";
import { HostPool } from "../../../src/provider/lifecycle/pool";

const HOST_KEY = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${"A".repeat(43)}`;

function stackAt(address: string) {
  const config = localConfigSchema.parse({
    hosts: { hv1: { address, user: "root", hostKey: HOST_KEY } },
  });
  return { config, resources: [], prefix: "urn:pulumi:production::site::" };
}

/** Opens the site as the baseline and the ending do, and returns its connections. */
function phase(address = "198.18.0.11"): Promise<HostPool> {
  return withOpenHosts(stackAt(address), new AbortController().signal, ({ pool }) => {
    pool.guest("hv1", { name: "kc1", address: "198.18.0.21" });
    return Promise.resolve(pool);
  });
}

let close: jest.SpyInstance;
beforeEach(() => (close = jest.spyOn(HostPool.prototype, "close")));
afterEach(() => jest.restoreAllMocks());

test("the next phase takes the connections over, and probes each machine again", async () => {
  const forget = jest.spyOn(FactsCache.prototype, "forget");
  await withSharedLogins(async () => {
    const first = await keepLoginsOf(phase);
    expect(close).not.toHaveBeenCalled();
    expect(await phase()).toBe(first);
  });
  expect(forget).toHaveBeenCalledTimes(2);
  expect(close).toHaveBeenCalledTimes(1);
});

test("the end of a command reads anew over the connections of its change", async () => {
  await withOpenHosts(stackAt("198.18.0.11"), new AbortController().signal, async ({ pool }) => {
    pool.isChanging = true;
    const forget = jest.spyOn(pool, "forgetReads");
    expect(await withLoginsOf(pool, phase)).toBe(pool);
    expect(forget).toHaveBeenCalledTimes(1);
    expect(pool.isChanging).toBe(false);
  });
});

test("it logs in again if the first one has kept nothing, or the hosts differ", async () => {
  await withSharedLogins(async () => {
    expect(await phase()).not.toBe(await phase());
    expect(await keepLoginsOf(phase)).not.toBe(await phase("198.18.0.12"));
  });
  expect(close).toHaveBeenCalledTimes(4);
});

test("a command that fails, or shares nothing, leaves no connection open", async () => {
  const failing = withSharedLogins(async () => {
    await keepLoginsOf(phase);
    throw new Error("the run has failed");
  });
  await expect(failing).rejects.toThrow("the run has failed");
  await keepLoginsOf(phase);
  expect(close).toHaveBeenCalledTimes(2);
});

describe("beside the preview", () => {
  let directory: string;
  const git = (...args: string[]) =>
    execFileSync("git", ["-c", "user.name=a", "-c", "user.email=a@example.org", ...args], {
      cwd: directory,
      encoding: "utf8",
    }).trim();

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-logins-"));
    git("init", "--quiet");
    git("commit", "--quiet", "--allow-empty", "--message=Begin");
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  /** The machines to which a command begins to log in, if this content was pushed last. */
  async function listEarlyLogins(content: string): Promise<string[]> {
    const read = jest.spyOn(MachineClient.prototype, "read").mockRejectedValue(new Error("off"));
    jest.spyOn(ClusterClient.prototype, "observe").mockRejectedValue(new Error("off"));
    const config = localConfigSchema.parse({
      hosts: { hv1: { address: "198.18.0.11", user: "root", hostKey: HOST_KEY } },
      cluster: {
        name: "production",
        members: { kc1: { host: "hv1", address: "198.18.0.21", role: "controller" } },
        drain: {},
      },
    });
    const prefix = "urn:pulumi:production::site::";
    const type = resourceToken("GitSeed");
    const push = {
      urn: `${prefix}${type}::push`,
      type,
      inputs: { directory, content },
      outputs: {},
    };
    const state = { config, prefix, resources: [push] };
    await withSharedLogins(async () => {
      await beginLoginsForPush({ directory, stack: "production" }, state);
      await phase();
    });
    return read.mock.contexts.map(({ name }: { name: string }) => name);
  }

  test("a new commit begins the logins, and later phases report their failure", async () => {
    expect(await listEarlyLogins("0".repeat(40))).toEqual(["hv1", "kc1"]);
    expect(close).toHaveBeenCalledTimes(2);
  });

  test("a commit without new content costs no login", async () => {
    expect(await listEarlyLogins(git("rev-parse", "HEAD^{tree}"))).toEqual([]);
  });
});
