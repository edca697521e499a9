/** The bucket of `npm run test:nixos`, with the real S3 server and restic. */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { ensureRestic } from "../../dev/lab/kubernetes/backupPrograms";
import { checkout } from "../../dev/lab/paths";
import { OBJECT_STORE_KEY, ensureObjectStore } from "../../dev/lab/standIns/objectStore";
import { run } from "../../dev/support/command";

const BUILD_TIMEOUT_MS = 3_600_000;
const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-bucket-"));
afterAll(() => rmSync(directory, { recursive: true }));

const START = `
const { execSync } = require("node:child_process");
const { Bucket } = require(${JSON.stringify(join(checkout, "bin/dev/lab/walkthrough/bucket"))});
execSync("ip link set lo up");
const bucket = new Bucket(process.cwd());`;

const OPERATOR = `${START}
bucket.serve().then((address) => {
  const restic = bucket.programs + "/restic --no-cache -r " + address + "/site ";
  execSync(restic + "init && echo saved | " + restic + "backup --stdin");
  console.log(address, String(execSync(restic + "dump latest stdin")));
});`;

const BESIDE_ANOTHER_SERVER = `${START}
const other = require("node:http").createServer((_, answer) => answer.end());
other.listen(7071, "127.0.0.1", () =>
  bucket.serve().catch(String).then(console.log).finally(() => process.exit()),
);`;

/** Runs a program in a network namespace that has only its loopback. */
async function outputOf(program: string): Promise<string> {
  await ensureObjectStore();
  const env = {
    ...process.env,
    PATH: [await ensureRestic(), process.env["PATH"]].join(delimiter),
    AWS_ACCESS_KEY_ID: OBJECT_STORE_KEY.id,
    AWS_SECRET_ACCESS_KEY: OBJECT_STORE_KEY.secret,
    RESTIC_PASSWORD: "walkthrough",
  };
  const command = ["unshare", "--net", process.execPath, "--eval", program];
  return (await run(command, { cwd: directory, env, timeoutSeconds: 120 })).trim();
}

test(
  "the operator's restic uses the address of the VMs, without a route to it",
  async () => {
    expect(await outputOf(OPERATOR)).toBe("s3:http://198.18.200.1:7071/backups saved");
    expect(readdirSync(join(directory, "objects/backups/site"))).toContain("config");
  },
  BUILD_TIMEOUT_MS,
);

test(
  "another server on its port is not taken for the bucket",
  async () => {
    expect(await outputOf(BESIDE_ANOTHER_SERVER)).toBe(
      "Error: the bucket needs 127.0.0.1:7071: stop the program that listens there",
    );
  },
  BUILD_TIMEOUT_MS,
);
