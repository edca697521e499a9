/** The lock of `restart`, with its real script in one sandbox for each host. */
import { spawn } from "node:child_process";
import { ProviderError, parseErrorReason } from "../../base/errors";
import { encodeScriptParameters, assembleScript } from "../../clients/ssh/script";
import { refuseDuringRestart, withRestartLock } from "../../provider/restartLock";
import type { HostClient } from "../../clients/host/host";
import { NONCE, Sandbox } from "./sandbox";

let boxes: Record<string, Sandbox>;
beforeEach(() => (boxes = { hv1: new Sandbox(), hv2: new Sandbox() }));
afterEach(() => Object.values(boxes).forEach((box) => box.remove()));

const failureIn = (output: string) =>
  new ProviderError(parseErrorReason(/ fail (\S+)/.exec(output)?.[1] ?? ""), output);

function transferTo(box: Sandbox): HostClient["transfer"] {
  return (call, name, parameters, { input }) =>
    new Promise((resolve, reject) => {
      const options = { cwd: box.root, env: box.environment(0) };
      const child = spawn("/bin/sh", ["-c", box.moved(assembleScript(name))], options);
      let output = "";
      child.stdout.on("data", (chunk: Buffer) => {
        output += chunk.toString();
        if (output.endsWith(`${NONCE} status locked\n`)) call.status("locked");
      });
      child.on("close", (code) => (code === 0 ? resolve([]) : reject(failureIn(output))));
      child.stdin.write(encodeScriptParameters({ nonce: NONCE, ...parameters }));
      input?.pipe(child.stdin);
    });
}

/** `off`: a host that does not answer this process. */
function contextOf(stack: string, off = "") {
  const members = {
    kc1: { host: "hv1", role: "controller" },
    kc2: { host: "hv2", role: "controller" },
  };
  const get = (host: string) => ({
    read: () =>
      host === off ? Promise.reject(new ProviderError("unreachable", host)) : Promise.resolve({}),
    transfer: transferTo(boxes[host]),
    ask: (_: unknown, name: string, parameters: Record<string, string>) =>
      Promise.resolve(boxes[host].run(name, parameters).output.split("\n")),
  });
  const pool = { config: { cluster: { members } }, closed: () => undefined, get, close: jest.fn() };
  return { urn: `urn:pulumi:${stack}::site::`, pool };
}

const locked = <T>(context: ReturnType<typeof contextOf>, work: () => Promise<T>) =>
  withRestartLock(context, work, context.pool);
const tryRestart = (context: ReturnType<typeof contextOf>) =>
  locked(context, () => Promise.resolve("ran"));

test("a second restart of the stack is refused, also if it reaches fewer hosts", () =>
  locked(contextOf("prod"), async () => {
    await expect(tryRestart(contextOf("prod"))).rejects.toMatchObject({ reason: "checks" });
    await expect(tryRestart(contextOf("prod", "hv1"))).rejects.toThrow("another restart");
    expect(await tryRestart(contextOf("staging"))).toBe("ran");
  }));

test("up changes no member during a restart of its stack, but before and after it", async () => {
  await refuseDuringRestart(contextOf("prod"), "kc2");
  await locked(contextOf("prod"), async () => {
    for (const off of ["", "hv1"]) {
      await expect(refuseDuringRestart(contextOf("prod", off), "kc2")).rejects.toThrow(
        "kc2 is not changed: a restart of this stack is running",
      );
    }
    await refuseDuringRestart(contextOf("staging"), "kc2");
    await refuseDuringRestart({ ...contextOf("prod"), isRestart: true }, "kc2");
  });
  await refuseDuringRestart(contextOf("prod"), "kc2");
});

test("up changes no member if no host can tell whether a restart runs", async () => {
  const context = contextOf("prod");
  const { get } = context.pool;
  const failingOn = (...hosts: string[]) => {
    const ask = () => Promise.reject(new ProviderError("busy", "too many sessions"));
    const host = (name: string) => ({ ...get(name), ...(hosts.includes(name) && { ask }) });
    return { ...context, pool: { ...context.pool, get: host } };
  };
  await refuseDuringRestart(failingOn("hv1"), "kc2");
  await expect(refuseDuringRestart(failingOn("hv1", "hv2"), "kc2")).rejects.toThrow("too many");
});

test("up does not wait for a silent host, and accepts no empty answer", async () => {
  const context = contextOf("prod");
  const { get } = context.pool;
  const silent = { read: () => new Promise(() => undefined) };
  context.pool.get = (name) => ({ ...get(name), ...(name === "hv1" && silent) });
  await refuseDuringRestart(context, "kc2");
  context.pool.get = (name) => ({ ...get(name), ask: () => Promise.resolve([]) });
  await expect(refuseDuringRestart(context, "kc2")).rejects.toThrow("hv1 has not said");
});

test("the lock is free after a failure, and after a refusal by the second host", async () => {
  const failing = locked(contextOf("prod"), () => Promise.reject(new Error("no boot")));
  await expect(failing).rejects.toThrow("no boot");
  await locked(contextOf("prod", "hv1"), () =>
    expect(tryRestart(contextOf("prod"))).rejects.toThrow("another restart"),
  );
  expect(await tryRestart(contextOf("prod"))).toBe("ran");
});

test("the loss of the lock is a warning", async () => {
  const context = { ...contextOf("prod", "hv2"), warn: jest.fn() };
  const transfer = (call: { status: (text: string) => void }) => {
    call.status("locked");
    return Promise.reject(new Error("the connection was lost"));
  };
  const own = { get: (name: string) => ({ name, transfer }), close: jest.fn() };
  await withRestartLock(context, () => Promise.resolve(), own);
  expect(context.warn.mock.calls).toEqual([[expect.stringContaining("the lock on hv1 is lost")]]);
});

test("nothing restarts if a host answers, but its lock cannot be reached", async () => {
  const transfer = () => Promise.reject(new ProviderError("busy", "hv1: too many connections"));
  const own = { get: (name: string) => ({ name, transfer }), close: jest.fn() };
  const work = jest.fn();
  await expect(withRestartLock(contextOf("prod"), work, own)).rejects.toThrow("too many");
  expect(work).not.toHaveBeenCalled();
});
