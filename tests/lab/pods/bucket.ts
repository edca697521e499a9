/** The bucket of the backups in the lab: an S3 server, and restic on the operator's machine. */
import { OBJECT_STORE_KEY, objectStoreCommand } from "../../../dev/lab/standIns/objectStore";
import { OPERATOR } from "../guides/templateCharts";
import { STACK_NAME, execute, lab, outputOf, start, until } from "../lab";

export const BUCKET = "backups";
const STORE = `${OPERATOR}:7071`;
export const BUCKET_ADDRESS = `s3:http://${STORE}/${BUCKET}`;
/** That of the PVCs, in the bucket. */
export const REPOSITORY = `pulumi-microvm.${STACK_NAME}`;

export const CURL = ["curl", "--silent", "--show-error", "--noproxy", "*", "--max-time", "20"];

/** Starts a server in the operator's namespace, and waits until the URL answers. */
export async function serve(url: string, ...command: string[]) {
  const server = start(["exec", ...command], "", 0);
  await until(url, 60, () => execute(...CURL, url));
  return server;
}

/** At an address that both the operator and the pods reach. */
export async function serveBucket(directory: string) {
  const { id, secret } = OBJECT_STORE_KEY;
  const { command } = await objectStoreCommand(directory, STORE, BUCKET);
  const root = [`ROOT_ACCESS_KEY_ID=${id}`, `ROOT_SECRET_ACCESS_KEY=${secret}`];
  return serve(`http://${STORE}`, "env", ...root, ...command);
}

/** Runs a script of bash in which plain restic opens a repository. `end`: such as `.site`. */
export function withRestic(password: string, script: string, end = ""): Promise<string> {
  const { id, secret } = OBJECT_STORE_KEY;
  const prelude = `set -eo pipefail
    export AWS_ACCESS_KEY_ID=${id} AWS_SECRET_ACCESS_KEY=${secret} RESTIC_PASSWORD=${password}
    restic() { command restic --no-cache -r ${BUCKET_ADDRESS}/${REPOSITORY}${end} "$@"; }`;
  return outputOf(lab(["exec", "bash"], `${prelude}\n${script}`));
}
