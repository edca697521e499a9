/** An S3-compatible store, versitygw, for Pulumi's state and for backups. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { handOver } from "../../support/command";
import { builtProgram } from "../install/goModule";
import { inOperator } from "../machines/network";

const PROGRAM = {
  module: "objectStore",
  package: "github.com/versity/versitygw/cmd/versitygw",
  binary: "versitygw",
  duration: "2 minutes on 2 cores",
} as const;

/** Only reachable in the operator's network namespace. */
const ADDRESS = "127.0.0.1:7070";
const BUCKET = "pulumi-state";
export const OBJECT_STORE_KEY = { id: "lab", secret: "lab-object-store" };
/** The variables in which `backup setup` takes that key. */
export const BACKUP_KEYS = {
  BACKUP_ACCESS_KEY: OBJECT_STORE_KEY.id,
  BACKUP_SECRET_KEY: OBJECT_STORE_KEY.secret,
};

const SETTINGS = [
  `AWS_ACCESS_KEY_ID=${OBJECT_STORE_KEY.id}`,
  `AWS_SECRET_ACCESS_KEY=${OBJECT_STORE_KEY.secret}`,
  `PULUMI_BACKEND_URL=s3://${BUCKET}?endpoint=http://${ADDRESS}&region=us-east-1&` +
    "use_path_style=true&disable_https=true",
];

/** The path of versitygw. */
export const ensureObjectStore = (): Promise<string> => builtProgram(PROGRAM);

/** Makes the bucket DIRECTORY/objects/BUCKET, and returns how to serve it at HOST:PORT. */
export async function objectStoreCommand(
  directory: string,
  address: string,
  bucket: string,
): Promise<{ command: string[]; env: NodeJS.ProcessEnv }> {
  const program = await ensureObjectStore();
  // versitygw keeps what it knows of an object beside the objects, not in extended attributes,
  // which some file systems do not have.
  const objects = join(directory, "objects");
  const metadata = join(directory, "metadata");
  mkdirSync(join(objects, bucket), { recursive: true });
  mkdirSync(metadata, { recursive: true });
  const { id, secret } = OBJECT_STORE_KEY;
  return {
    command: [program, "--port", address, "--quiet", "posix", "--sidecar", metadata, objects],
    env: { ...process.env, ROOT_ACCESS_KEY_ID: id, ROOT_SECRET_ACCESS_KEY: secret },
  };
}

/** Serves a directory until it is interrupted. Prints the settings for Pulumi first. */
export async function serveObjects(directory: string): Promise<number> {
  const { command, env } = await objectStoreCommand(directory, ADDRESS, BUCKET);
  process.stdout.write(`${SETTINGS.join("\n")}\n`);
  return handOver(inOperator(command), { env });
}
