/** What `backup setup` needs in the lab: an S3 server, and the chart of K8up. */
import { OBJECT_STORE_KEY, objectStoreCommand } from "../../../lab/standIns/objectStore";
import { readBackupTemplate } from "../../../operations/setup/backups/manifests";
import { CHARTS, OPERATOR } from "../guides/templateCharts";
import { execute, start, until } from "../lab";

export const BUCKET = "backups";
const STORE = `${OPERATOR}:7071`;
export const BUCKET_ADDRESS = `s3:http://${STORE}/${BUCKET}`;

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

/** The file `operator/k8up.yaml` with the lab's chart. `backup setup` keeps an existing one. */
export const k8upOfLab = () =>
  readBackupTemplate("k8up.yaml").replace(/url: https:\S+/, `url: ${CHARTS}`);
