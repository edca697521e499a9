/** Runs restic for one repository, on the operator's machine or on a worker. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { z } from "zod";
import { ProviderError } from "../../base/errors";
import { startProgram } from "../../base/process";
import type { Finished, StartedProgram } from "../../base/process";
import { CA_ENTRY } from "../contract/backups";
import { resticSnapshotList } from "../rules/receipts";
import type { StoredSnapshot } from "../rules/receipts";
import {
  NO_REPOSITORY_CAUSE,
  adviseOnBucket,
  isBucketRejection,
  resticCause,
} from "./resticErrors";

export const RESTIC_EXIT = { incomplete: 3, noRepository: 10, locked: 11, wrongPassword: 12 };

/** restic would try a silent bucket for 15 minutes. */
const OPEN_MS = 20_000;
/** So many failed requests for the configuration end a command: its bucket is down. */
const OPEN_TRIES = 2;

export interface BucketAccess {
  repository: string;
  /** The variables of restic. That of the CA has the certificate itself. */
  credentials: Readonly<Record<string, string>>;
}

export interface ResticPlace {
  /** A private directory for the certificate and for temporary files. */
  scratch: string;
  /** Its directory, or false for none. Default: below `scratch`. */
  cache?: string | false;
  signal: AbortSignal;
}

export interface ResticOptions {
  /** A command that starts restic, with the words of restic at its end. */
  wrapper?: readonly string[];
  cwd?: string;
  input?: string;
  timeoutMs?: number;
  /** Gets each line of the output, which is then not collected. */
  onLine?: (line: string) => void;
}

export type RepositoryState =
  | { state: "open"; id: string }
  | { state: "missing" }
  /** `rejected`: by the bucket's server. */
  | { state: "wrong password" | "rejected" | "unreachable"; cause: string };

export class Restic {
  readonly repository: string;
  private readonly env: NodeJS.ProcessEnv;

  constructor(
    private readonly access: BucketAccess,
    private readonly place: ResticPlace,
  ) {
    const { repository, credentials } = access;
    const { scratch, cache = join(scratch, "cache") } = place;
    // The user's own variables may be those of Pulumi's state.
    const others = Object.entries(process.env).filter(([name]) => !/^(AWS|RESTIC)_/.test(name));
    this.repository = repository;
    this.env = {
      ...Object.fromEntries(others),
      ...credentials,
      RESTIC_REPOSITORY: repository,
      ...(cache && { RESTIC_CACHE_DIR: cache }),
      RESTIC_PROGRESS_FPS: "1",
      TMPDIR: scratch,
    };
    const ca = credentials[CA_ENTRY];
    if (ca === undefined) return;
    this.env[CA_ENTRY] = join(scratch, "ca.pem");
    writeFileSync(join(scratch, "ca.pem"), ca, { mode: 0o600 });
  }

  /** The repository whose address has this further end. */
  beside(end: string): Restic {
    return new Restic({ ...this.access, repository: this.repository + end }, this.place);
  }

  /** The same repository, for work that this signal ends too. */
  until(signal: AbortSignal): Restic {
    const both = AbortSignal.any([this.place.signal, signal]);
    return new Restic(this.access, { ...this.place, signal: both });
  }

  /** With `isStream`, the caller reads the output. A bucket that cannot be opened ends it soon. */
  start(words: readonly string[], options: ResticOptions = {}, isStream = false): StartedProgram {
    const { wrapper = [], onLine, ...rest } = options;
    const uncached = this.place.cache === false ? ["--no-cache"] : [];
    const [program, ...args] = [...wrapper, "restic", ...uncached, ...words];
    const output = isStream || onLine ? "duplex" : "text";
    const { env } = this;
    const started = startProgram(program ?? "restic", args, {
      ...rest,
      env,
      output,
      signal: this.place.signal,
    });
    const { child } = started;
    if (output === "duplex") child.stdin?.end(options.input);
    if (onLine && child.stdout) createInterface({ input: child.stdout }).on("line", onLine);
    let tries = 0;
    child.stderr?.on("data", (text: string) => {
      if (!/<config\/\w*>\) returned error/.test(text)) return;
      tries += 1;
      if (tries >= OPEN_TRIES || isBucketRejection(text)) child.kill();
    });
    return started;
  }

  /** Any exit code is a result. */
  run(words: readonly string[], options: ResticOptions = {}): Promise<Finished> {
    return this.start(words, options).finished;
  }

  /** Returns the output. Throws if restic fails. */
  async require(words: readonly string[], options: ResticOptions = {}): Promise<string> {
    const finished = await this.run(words, options);
    if (finished.code !== 0) throw this.failure(finished);
    return finished.stdout;
  }

  failure({ code, stderr }: Finished): ProviderError {
    const cause = code === RESTIC_EXIT.noRepository ? NO_REPOSITORY_CAUSE : resticCause(stderr);
    return new ProviderError("operation", `${this.repository}: ${cause}`, adviseOnBucket(cause));
  }

  /** Tries the address, the keys and the password. Changes nothing. */
  async probe(): Promise<RepositoryState> {
    const words = ["cat", "config", "--no-lock"];
    const { code, stdout, stderr } = await this.run(words, { timeoutMs: OPEN_MS });
    if (code === 0) return { state: "open", id: config.parse(JSON.parse(stdout)).id };
    if (code === RESTIC_EXIT.noRepository) return { state: "missing" };
    const cause = resticCause(stderr);
    if (code === RESTIC_EXIT.wrongPassword) return { state: "wrong password", cause };
    return { state: isBucketRejection(cause) ? "rejected" : "unreachable", cause };
  }

  /** Takes no lock. Throws if the repository does not exist. */
  async listSnapshots(): Promise<StoredSnapshot[]> {
    const listed = await this.require(["snapshots", "--json", "--no-lock"]);
    return resticSnapshotList.parse(JSON.parse(listed));
  }
}

const config = z.object({ id: z.string().min(1) });
