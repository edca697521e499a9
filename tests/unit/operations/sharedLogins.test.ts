/** Which phases of a command share their connections, and that all of them are closed. */
import { localConfigSchema } from "../../../base/configSchema";
import { FactsCache } from "../../../clients/host/facts/cache";
import { keepLoginsOf, withSharedLogins } from "../../../operations/stack/sharedLogins";
import { withOpenHosts } from "../../../operations/stack/stackHosts";
import { HostPool } from "../../../provider/lifecycle/pool";

const HOST_KEY = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${"A".repeat(43)}`;

/** Opens the site as the baseline and the ending do, and returns its connections. */
function phase(address = "198.18.0.11"): Promise<HostPool> {
  const config = localConfigSchema.parse({
    hosts: { hv1: { address, user: "root", hostKey: HOST_KEY } },
  });
  const stack = { config, resources: [], prefix: "urn:pulumi:production::site::" };
  return withOpenHosts(stack, new AbortController().signal, ({ pool }) => {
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
