/** A guest whose scripts run on this machine, where the tests keep the directories of volumes. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { ProviderError } from "../../../src/base/errors";
import { assembleScript, encodeScriptParameters } from "../../../src/clients/ssh/script";
import type { HostClient } from "../../../src/clients/host/host";

/** Directory of a volume -> what happens before it is sent. */
export const beforeSend = new Map<string, () => Promise<unknown>>();

export const localGuest = (name: string): Pick<HostClient, "name" | "transfer"> => ({
  name,
  async transfer({ signal }, script, parameters, { input, output }) {
    if (script === "volume-send") await beforeSend.get(parameters["path"] ?? "")?.();
    const child = spawn("sh", ["-c", assembleScript(script)], { env: process.env });
    signal.addEventListener("abort", () => child.stdin.destroy());
    child.stdin.on("error", () => undefined);
    child.stdin.write(encodeScriptParameters({ ...parameters, nonce: "NONCE" }));
    if (input) input.pipe(child.stdin);
    else child.stdin.end();
    if (output) child.stdout.pipe(output);
    let text = "";
    (output ? child.stderr : child.stdout).on("data", (part: Buffer) => (text += part.toString()));
    await once(child, "close");
    if (!text.endsWith("NONCE done\n")) throw new ProviderError("operation", `${script}: ${text}`);
    return text.split("\n").slice(0, -2);
  },
});
