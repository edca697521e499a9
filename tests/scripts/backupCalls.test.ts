/** How the scripts of the backups call a monitor and a store, with real curl and a stand-in. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { z } from "zod";
import { assembleScript } from "../../clients/ssh/script";

const work = mkdtempSync(join(tmpdir(), "calls-"));
let answer = "";
const monitor = createServer((_, response) => response.end(answer));
beforeAll(() => once(monitor.listen(0, "127.0.0.1"), "listening"));
afterAll(() => {
  monitor.close();
  rmSync(work, { recursive: true });
});

async function bash(script: string): Promise<string> {
  const env = { PATH: `${work}:${process.env["PATH"] ?? ""}`, work };
  return (await promisify(execFile)("bash", ["-euc", script], { env })).stdout.trim();
}

test.each([
  ["OK", "called"],
  ["", "called"],
  ['{"ok":true}', "called"],
  ["Got it, thanks!", "called"],
  ["OK (not found)", "the monitor has no check with this URL"],
  ["OK (rate limited)", "the monitor has ignored the call, because it gets too many"],
  ['{ "ok": false, "msg": "Monitor not found" }', "the monitor has refused the call"],
  [
    "<!DOCTYPE html>\n<title>Log in</title>",
    "it leads to a web page, and not to the monitor's check",
  ],
])("a monitor answers %j with the status 200: %s", async (text, result) => {
  answer = text;
  const { port } = z.object({ port: z.number() }).parse(monitor.address());
  const functions = assembleScript("backup-check").match(
    /^(explain_answer|call_url)\(\)[^]*?^\}/gm,
  );
  const script = `${functions?.join("\n") ?? ""}
    echo {} >"$work/settings"
    read_entry() { echo http://127.0.0.1:${port}/ping; }
    fault() { echo "$2"; }
    is_called=false
    call_url
    if $is_called; then echo called; fi`;
  expect(await bash(script)).toBe(result);
});

test("a controller sends its backup through the proxy, and asks its own API directly", async () => {
  writeFileSync(join(work, "proxy"), "HTTP_PROXY=\nHTTPS_PROXY=http://a:b=c@p:2\nNO_PROXY=nas\n");
  const restic = '#!/bin/sh\necho "restic $1 $HTTPS_PROXY $NO_PROXY"\n';
  writeFileSync(join(work, "restic"), restic, { mode: 0o755 });
  const script = `${assembleScript("k0s-upload")}
    BACKUP_PROXY=$work/proxy upload_directory=$work archive_name=a store=b
    open_store() { :; }
    run_k0s() { echo "kubectl \${HTTPS_PROXY:-directly}"; }
    send_backup 60
    kube version`;
  expect((await bash(script)).split("\n").slice(-2)).toEqual([
    "restic backup http://a:b=c@p:2 nas",
    "kubectl directly",
  ]);
});
