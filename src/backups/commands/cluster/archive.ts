/** Opens a backup, and checks that a cluster can be restored from it. */
import { X509Certificate, createHash, createPrivateKey } from "node:crypto";
import type { Hash } from "node:crypto";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { finished, pipeline } from "node:stream/promises";
import { constants, createGunzip, createGzip } from "node:zlib";
import { extract, pack } from "tar-stream";
import type { Header } from "tar-stream";
import { parse, parseDocument } from "yaml";
import { z } from "zod";
import { UnconfirmedLoss, asError } from "../../../base/errors";
import { startProgram } from "../../../base/process";
import { parseDiskReportList } from "../../../clients/kube/diskReport";
import type { DiskReport } from "../../../clients/kube/diskReport";
import { parsePersistentVolumeList } from "../../../clients/kube/volumes";
import type { PersistentVolume } from "../../../clients/kube/volumes";
import { parseOwedDataList } from "../../../pvcs/clients/owed/records";
import { ownCommand } from "../../../contract/commands";
import { unlessThrown } from "../../../contract/errors";
import type { OwedData } from "../../../pvcs/contract/owedData";
import type { BackupOrigin } from "../../../recovery/provider/restore";
import { CliError, EXIT, errorText } from "../../../commands/terminal/errors";
import { installRemedy } from "../../../commands/terminal/programs";

const SNAPSHOT = "etcd-snapshot.db";
/** The path of the snapshot in older backups. `k0s restore` does not find it there. */
const OLD_SNAPSHOT = /^pulumi-microvm\/archiving\/[^/]+\/etcd-snapshot\.db$/;
const CONFIGURATION = "k0s.yaml";
/** The PersistentVolumes at the time of the backup: scripts/guests/k0s-archive.sh. */
const VOLUMES = "pki/pulumi-microvm-volumes.json";
/** Likewise, the records of the PVCs that were owed data. */
const OWED = "pki/pulumi-microvm-owed.json";
/** Likewise, the Nodes. */
const NODES = "pki/pulumi-microvm-nodes.json";
const MAX_VOLUMES_BYTES = 64 * 1024 * 1024;
/**
 * The key pairs that a backup must contain. Without them, a controller would create new ones, and
 * no member would trust it.
 */
const KEY_PAIRS = ["pki/ca", "pki/etcd/ca", "pki/front-proxy-ca"];
const SMALL = ["pki/sa.key", "pki/sa.pub", CONFIGURATION];
const WANTED = new Set([...KEY_PAIRS.flatMap((name) => [`${name}.crt`, `${name}.key`]), ...SMALL]);
const SUM_BYTES = 32;
/** Limit for files that are read as a whole: keys and the configuration. */
const MAX_SMALL = 1024 * 1024;

const configuration = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({ storage: z.object({ etcd: z.object({ peerAddress: z.string() }) }) }),
});

/** An encrypted backup, and the file with the key for it. */
export interface Sealed {
  file: string;
  identity: string;
}

/**
 * Returns the unencrypted archive for `k0s restore` on the controller with this address. The stream
 * fails if the key is wrong, if a part of the backup is missing, or if the content is not the
 * verified one.
 */
export function openBackup(
  sealed: Sealed,
  address: string,
  verified: Pick<VerifiedBackup, "sha256">,
): Readable {
  const archive = pack();
  const copy = async (header: Header, content: Content): Promise<void> => {
    if (header.name === CONFIGURATION) {
      const text = withAddress(await smallText(header, content), address);
      // It fails only if the reader has closed the stream.
      archive.entry(header, text).on("error", () => undefined);
    } else {
      const name = isSnapshot(header.name) ? SNAPSHOT : header.name;
      // Without `pax`, which would keep the old name.
      await pipeline(content, archive.entry({ ...header, name, pax: null }));
    }
  };
  const packed = createGzip({ level: constants.Z_BEST_SPEED });
  // The archive gets its end only when all of the backup has been read.
  eachEntry(sealed, copy).then(
    (sha256) =>
      sha256 === verified.sha256 ? archive.finalize() : packed.destroy(backupChangedError(sealed)),
    (error: unknown) => packed.destroy(asError(error)),
  );
  pipeline(archive, packed).catch(() => undefined);
  return packed;
}

export const backupChangedError = ({ file }: Sealed): UnconfirmedLoss =>
  new UnconfirmedLoss(`${file} has changed since it was checked; it was not restored`);

type Content = AsyncIterable<Buffer>;

/**
 * Streams the files of the backup, without the disk of this machine. Skips unread content. Returns
 * the SHA-256 of the decrypted backup.
 */
async function eachEntry(
  sealed: Sealed,
  visit: (header: Header, content: Content) => Promise<void>,
): Promise<string> {
  const archive = extract().on("entry", (header, source, next) => {
    // The archive reports the same errors.
    source.on("error", () => undefined);
    const content = Readable.from(source);
    visit(header, content)
      .then(() => finished(content.resume()))
      .then(() => next(), next);
  });
  const hash = createHash("sha256");
  await pipeline(hashing(decrypted(sealed), hash), createGunzip(), archive);
  return hash.digest("hex");
}

async function* hashing(content: Content, hash: Hash): AsyncGenerator<Buffer, void, undefined> {
  for await (const part of content) {
    hash.update(part);
    yield part;
  }
}

async function smallText({ name, size }: Header, content: Content): Promise<string> {
  if (size > MAX_SMALL) throw new Error(`${name} in it is larger than 1 MiB`);
  return (await buffer(content)).toString("utf8");
}

const isSnapshot = (name: string): boolean => name === SNAPSHOT || OLD_SNAPSHOT.test(name);

/**
 * Sets the address that k0s gives to the only member of the restored etcd. k0s renews all
 * certificates.
 */
function withAddress(text: string, address: string): string {
  const document = parseDocument(text);
  document.setIn(["spec", "storage", "etcd", "peerAddress"], address);
  return document.toString();
}

async function* decrypted({ file, identity }: Sealed): AsyncGenerator<Buffer, void, undefined> {
  const args = ["--decrypt", "--identity", identity, "--", file];
  const age = startProgram("age", args, { output: "stream" });
  const ended = age.finished.catch(() => {
    throw new CliError("age is not on PATH", EXIT.failed, installRemedy("age"));
  });
  ended.catch(() => undefined);
  try {
    const chunks: AsyncIterable<Buffer> | null = age.child.stdout;
    if (chunks !== null) yield* chunks;
    // Standard output also ends if the program fails, so its exit code decides.
    const { code, stderr } = await ended;
    if (code !== 0) throw explained(file, identity, stderr);
  } finally {
    age.child.kill();
  }
}

/** The key has failed, so the backup itself may be whole. */
export class BackupKeyError extends CliError {
  constructor(
    what: string,
    remedy: string,
    readonly isOtherKey = false,
  ) {
    super(what, EXIT.findings, remedy);
  }
}

function explained(file: string, identity: string, says: string): CliError {
  if (says.includes("no identity matched")) {
    return new BackupKeyError(
      `${file} is not encrypted for the key in ${identity}`,
      "Pass the key of one of the recipients that the site had when the backup was made.",
      true,
    );
  }
  const reason =
    says
      .trim()
      .split("\n")[0]
      ?.replace(/^age: error: /, "") ?? "";
  if (reason.includes("unexpected intro")) {
    // age repeats the first line of the file, which is a key if the arguments are swapped.
    return new CliError(
      `${file} is not a backup: age did not encrypt it`,
      EXIT.findings,
      PASS_FILE,
    );
  }
  const [, what = `${file} cannot be opened`, remedy = TAKE_ANOTHER] =
    causesOf(file, identity).find(([pattern]) => pattern.test(reason)) ?? [];
  const isOfFile = [TAKE_ANOTHER, PASS_FILE].includes(remedy);
  if (!isOfFile) return new BackupKeyError(`${what}: ${reason}`, remedy);
  return new CliError(`${what}: ${reason}`, EXIT.findings, remedy);
}

const PASS_FILE = `Pass the file that \`${ownCommand("backup fetch")}\` wrote.`;

/** Failures of age with which another backup would not help. */
const causesOf = (file: string, identity: string): [RegExp, string, string][] => [
  [
    /^reading "/,
    `the key in ${identity} cannot be read`,
    "Correct --identity: it is the file with the private key, from age-keygen or ssh-keygen.",
  ],
  [/^failed to open input file|is a directory$/, `${file} cannot be read`, PASS_FILE],
  [
    /passphrase for|incorrect passphrase|failed to decrypt (SSH key|identity) file/,
    `the key in ${identity} cannot be unlocked`,
    "Run the command on a terminal, and enter the passphrase of the key.",
  ],
  [/ plugin: /, `the key in ${identity} cannot be used`, "Install its plugin of age, and retry."],
];

const TAKE_ANOTHER = `Take another backup: ${ownCommand("backup list")}`;

export interface VerifiedBackup extends BackupOrigin {
  /** Size of etcd's database. */
  snapshotBytes: number;
  made: Date;
  /** Of the decrypted backup. */
  sha256: string;
  /** Absent in a backup from before 0.12.0. */
  volumes?: PersistentVolume[] | undefined;
  /** Absent in a backup of a release up to 0.18.0. */
  owed?: OwedData[] | undefined;
  /** Likewise. */
  diskReports?: DiskReport[] | undefined;
}

/** Reads the whole backup. Fails if a cluster cannot be restored from it. */
export async function verifyBackup(sealed: Sealed): Promise<VerifiedBackup> {
  try {
    return checked(await read(sealed));
  } catch (error) {
    if (error instanceof CliError) throw error;
    const what = `${sealed.file} is incomplete or damaged: ${errorText(error)}`;
    throw new CliError(what, EXIT.findings, TAKE_ANOTHER);
  }
}

interface Contents {
  /** Small files by their names. */
  texts: Map<string, string>;
  snapshotBytes: number;
  made: Date;
}

async function read(sealed: Sealed): Promise<Contents & Pick<VerifiedBackup, "sha256">> {
  const contents: Contents = { texts: new Map(), snapshotBytes: 0, made: new Date(0) };
  const sha256 = await eachEntry(sealed, async (header, content) => {
    const { name, size, mtime } = header;
    if (WANTED.has(name)) contents.texts.set(name, await smallText(header, content));
    if ([VOLUMES, OWED, NODES].includes(name) && size <= MAX_VOLUMES_BYTES) {
      contents.texts.set(name, (await buffer(content)).toString("utf8"));
    }
    if (isSnapshot(name)) {
      await checkSnapshot(size, content);
      contents.snapshotBytes = size;
      contents.made = mtime;
    }
  });
  return { ...contents, sha256 };
}

/** Checks the SHA-256 in the last 32 bytes of the snapshot, as etcd does. */
async function checkSnapshot(size: number, content: Content): Promise<void> {
  const hash = createHash("sha256");
  let tail = Buffer.alloc(0);
  for await (const part of content) {
    const all = Buffer.concat([tail, part]);
    const end = Math.max(0, all.length - SUM_BYTES);
    hash.update(all.subarray(0, end));
    tail = all.subarray(end);
  }
  if (size <= SUM_BYTES || !hash.digest().equals(tail)) {
    throw new Error("the snapshot of etcd is damaged");
  }
}

function checked(contents: Contents & Pick<VerifiedBackup, "sha256">): VerifiedBackup {
  const { texts, snapshotBytes, made, sha256 } = contents;
  if (snapshotBytes === 0) throw new Error("it has no snapshot of etcd");
  const missing = [...WANTED].filter((name) => !texts.has(name));
  if (missing.length > 0) throw new Error(`it has no ${missing.join(", ")}`);
  const textOf = (name: string): string => texts.get(name) ?? "";
  for (const name of KEY_PAIRS) {
    const certificate = new X509Certificate(textOf(`${name}.crt`));
    if (!certificate.checkPrivateKey(createPrivateKey(textOf(`${name}.key`)))) {
      throw new Error(`${name}.key is not the key of ${name}.crt`);
    }
  }
  const { metadata, spec } = configuration.parse(parse(textOf(CONFIGURATION)));
  return {
    cluster: metadata.name,
    address: spec.storage.etcd.peerAddress,
    caFingerprint: new X509Certificate(textOf("pki/ca.crt")).fingerprint256,
    snapshotBytes,
    made,
    sha256,
    ...parseStoredVolumes(texts),
    diskReports: unlessThrown(() => parseDiskReportList(textOf(NODES))),
  };
}

/** Without the list of the PVCs that wait for data, the volumes would mislead a recovery. */
export function parseStoredVolumes(
  texts: ReadonlyMap<string, string>,
): Pick<VerifiedBackup, "volumes" | "owed"> {
  const owed = unlessThrown(() => parseOwedDataList(texts.get(OWED) ?? ""));
  if (texts.has(OWED) && owed === undefined) return {};
  return { volumes: unlessThrown(() => parsePersistentVolumeList(texts.get(VOLUMES) ?? "")), owed };
}
