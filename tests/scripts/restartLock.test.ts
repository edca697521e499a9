/** The lock of `restart`, with its real script in one sandbox for each host. */
import { spawn } from "node:child_process";
import { ProviderError, parseErrorReason } from "../../base/errors";
import { encodeScriptParameters, assembleScript } from "../../clients/ssh/script";
import { withRestartLock } from "../../provider/restartLock";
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
