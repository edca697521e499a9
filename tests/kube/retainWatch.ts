/** Runs the script of a controller's unit k0s-retain against a real API server. */
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { assembleScript } from "../../src/clients/ssh/script";

/** Returns the function that ends it. `env` has the PATH and the KUBECONFIG of kubectl. */
export function startRetainWatch(env: NodeJS.ProcessEnv): () => void {
  const directory = mkdtempSync(join(tmpdir(), "retain-"));
  const k0s = join(directory, "k0s");
  const unit = join(directory, "k0s.service");
  writeFileSync(k0s, '#!/bin/sh\nexec "$@"\n', { mode: 0o755 });
  writeFileSync(unit, `ExecCondition=sh condition /data controller token lab\nExecStart=${k0s}\n`);
  const script = assembleScript("k0s-retain-watch")
    .replace("/etc/systemd/system/k0s.service", unit)
    // Otherwise, kubectl would leave the process group, and outlive the test.
    .replace("timeout -s KILL", "timeout --foreground -s KILL");
  const { pid = 0 } = spawn("sh", ["-c", script], { env, detached: true, stdio: "ignore" });
  return () => {
    if (pid > 0) process.kill(-pid);
    rmSync(directory, { recursive: true });
  };
}
