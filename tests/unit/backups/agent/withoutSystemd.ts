/** The agent starts its watchdogs as units. These tests have no systemd, and kill no agent. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";

export function useIdleWatchdogs(): void {
  const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-systemd-"));
  let path: string | undefined;
  beforeAll(() => {
    for (const name of ["systemd-run", "systemctl"]) {
      writeFileSync(join(directory, name), "#!/bin/sh\n", { mode: 0o755 });
    }
    path = process.env["PATH"];
    process.env["PATH"] = [directory, path].join(delimiter);
  });
  afterAll(() => {
    process.env["PATH"] = path;
    rmSync(directory, { recursive: true });
  });
}
