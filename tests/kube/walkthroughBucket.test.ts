/** The bucket of `npm run test:nixos`, with the real S3 server and restic. */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { ensureRestic } from "../../lab/kubernetes/backupPrograms";
import { checkout } from "../../lab/paths";
import { OBJECT_STORE_KEY, ensureObjectStore } from "../../lab/standIns/objectStore";
import { run } from "../../support/command";

const BUILD_TIMEOUT_MS = 3_600_000;
const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-bucket-"));
afterAll(() => rmSync(directory, { recursive: true }));

const OPERATOR = `
const { execSync } = require("node:child_process");
const { Bucket } = require(${JSON.stringify(join(checkout, "bin/lab/walkthrough/bucket"))});
execSync("ip link set lo up");
const bucket = new Bucket(process.cwd());
bucket.serve().then((address) => {
  const restic = bucket.programs + "/restic --no-cache -r " + address + "/site ";
  execSync(restic + "init && echo saved | " + restic + "backup --stdin");
  console.log(address, String(execSync(restic + "dump latest stdin")));
});`;

test(
  "the operator's restic uses the address of the VMs, without a route to it",
  async () => {
    await ensureObjectStore();
    const env = {
      ...process.env,
      PATH: [await ensureRestic(), process.env["PATH"]].join(delimiter),
      AWS_ACCESS_KEY_ID: OBJECT_STORE_KEY.id,
      AWS_SECRET_ACCESS_KEY: OBJECT_STORE_KEY.secret,
      RESTIC_PASSWORD: "walkthrough",
    };
    // That namespace has only its loopback.
    const command = ["unshare", "--net", process.execPath, "--eval", OPERATOR];
    const text = await run(command, { cwd: directory, env, timeoutSeconds: 120 });
    expect(text.trim()).toBe("s3:http://198.18.200.1:7071/backups saved");
    expect(readdirSync(join(directory, "objects/backups/site"))).toContain("config");
  },
  BUILD_TIMEOUT_MS,
);
