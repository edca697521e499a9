/** How a controller calls the bucket, with a stand-in for restic. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { assembleScript } from "../../src/clients/ssh/script";

const work = mkdtempSync(join(tmpdir(), "calls-"));
afterAll(() => rmSync(work, { recursive: true }));

async function bash(script: string): Promise<string> {
  const env = { PATH: `${work}:${process.env["PATH"] ?? ""}`, work };
  return (await promisify(execFile)("bash", ["-euc", script], { env })).stdout.trim();
}

test("a controller sends its backup through the proxy, and asks its own API directly", async () => {
  writeFileSync(join(work, "proxy"), "HTTP_PROXY=\nHTTPS_PROXY=http://a:b=c@p:2\nNO_PROXY=nas\n");
  const restic = '#!/bin/sh\necho "restic $1 $HTTPS_PROXY $NO_PROXY"\n';
  writeFileSync(join(work, "restic"), restic, { mode: 0o755 });
  const script = `${assembleScript("k0s-upload")}
    BACKUP_PROXY=$work/proxy upload_directory=$work archive_name=a store=b
    open_store() { :; }
    cluster_identity() { :; }
    run_k0s() { echo "kubectl \${HTTPS_PROXY:-directly}"; }
    send_backup 60
    kube version`;
  expect((await bash(script)).split("\n").slice(-2)).toEqual([
    "restic backup http://a:b=c@p:2 nas",
    "kubectl directly",
  ]);
});

test("a backup of the cluster gets the marks of its VMs as tags", async () => {
  writeFileSync(join(work, "restic"), '#!/bin/sh\necho "$*"\n', { mode: 0o755 });
  const send = async (marks: string) => {
    const script = `${assembleScript("k0s-upload")}
      upload_directory=$work archive_name=a store=b
      open_store() { :; }
      cluster_identity() { echo uid; }
      run_k0s() { printf '${marks}'; }
      send_backup 60`;
    return (await bash(script)).split("\n").at(-1);
  };
  expect(await send("kc1@5,kw1@5=2")).toContain(" --host=uid --tag=kc1@5,kw1@5=2 --stdin ");
  expect(await send("")).toContain(" --host=uid --stdin ");
});

test.each([
  // More lines than a pipe holds.
  ["echo; echo 'Fatal: no space'; seq 100000", "Fatal: no space"],
  [
    "echo 'signal terminated received, cleaning up'; echo 'Fatal: canceled'",
    "the bucket has not answered in time",
  ],
])("an upload that fails with `%s` records and logs only: %s", async (errors, fault) => {
  // systemd starts a unit with SIGPIPE ignored.
  const script = `trap '' PIPE
    exec 2>&1
    ${assembleScript("k0s-upload")}
    RUN=$work K0S_BACKUPS=/dev archive_name=null
    wants_upload() { :; }
    send_backup() { { ${errors}; } >&2; return 1; }
    record_backup() { echo "recorded: $1"; }
    upload_backup 60 || echo failed`;
  expect((await bash(script)).split("\n")).toEqual([
    `recorded: ${fault}`,
    `the upload of the backup failed: ${fault}`,
    "failed",
  ]);
});
