/** The namespace of one test, with the objects that Flux would apply after `claims add-backups`. */
import { cpSync, existsSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findTerminatingClaims } from "../../../clients/apps/terminating";
import {
  generateNamespaceObjects,
  newBackupSchedule,
} from "../../../operations/setup/backups/manifests";
import { parseBackupStore } from "../../../operations/setup/backups/store";
import { adviseOnMissingBackups } from "../../../operations/status/claimsText";
import type { ClaimStatus } from "../../../clients/apps/claims";
import { observeClaimBackups } from "../../../clients/k8up/health";
import { K8UP_API, parseK8upRun } from "../../../clients/k8up/objects";
import { podApiPath, podsApiPath } from "../../../clients/kube/podPaths";
import { getPvc, pvcApiPath } from "../../../clients/kube/volumes";
import { withoutCommandMarks } from "../../../contract/commands";
import { helmMerge } from "../../../contract/json";
import type { JsonMap } from "../../../contract/json";
import { checkout } from "../../../lab/paths";
import { OBJECT_STORE_KEY } from "../../../lab/standIns/objectStore";
import { selectBackupSchedules } from "../../../operations/backups/claims/backup";
import { listK8upPods, readPodProgress } from "../../../operations/backups/claims/pods";
import { run } from "../../../support/command";
import { claimOf, claimSpec, podSpec, soon } from "../storage";
import { BUCKET, backups, expectClaims } from "./harness";
import { appsWith, statusOf } from "../../unit/operations/status/statusOf";

const FIXTURES = join(checkout, "tests", "fixtures", "claim-backups");
const ORIGIN = "https://s3.example.org";
const PASSWORD = "tests";

export const NEW_SCHEDULE = newBackupSchedule(parseBackupStore(`s3:${ORIGIN}/${BUCKET}`));
export const RELEASED_SCHEDULE = readFileSync(join(FIXTURES, "0.10.0", "schedule.yaml"), "utf8");
const RELEASED_WRAPPER = join(FIXTURES, "without-refusal", "restic-wrapper.sh");

interface Options {
  schedule?: string;
  /** CLAIM_BACKUP_PATH. Default: the name of the namespace. */
  path?: string;
  /** Default: the store has an empty repository, whose key takes no time to derive. */
  withoutRepository?: boolean;
  /** The address of the store. */
  origin?: string;
}

export class BackupNamespace {
  /** The directory of the repository in the store. */
  readonly repository: string;

  private constructor(
    readonly name: string,
    private readonly options: Options,
  ) {
    this.repository = join(backups.directory, "objects", BUCKET, options.path ?? name);
  }

  static async create(name: string, options: Options = {}): Promise<BackupNamespace> {
    const made = new BackupNamespace(name, options);
    if (!options.withoutRepository && !existsSync(made.repository)) {
      cpSync(join(FIXTURES, "repository"), made.repository, { recursive: true });
    }
    await backups.storage.addNamespace(name);
    await backups.register(name);
    const stringData = {
      RESTIC_PASSWORD: PASSWORD,
      AWS_ACCESS_KEY_ID: OBJECT_STORE_KEY.id,
      AWS_SECRET_ACCESS_KEY: OBJECT_STORE_KEY.secret,
    };
    await made.add("v1", "Secret", "claim-backups", { stringData });
    await backups.apply(generateNamespaceObjects(), name);
    await made.applySchedule(options.schedule ?? NEW_SCHEDULE);
    return made;
  }

  /** The daily and weekly jobs get an hour that the test does not reach. */
  applySchedule(text: string, path = this.options.path ?? this.name) {
    const filled = text
      .replace("${CLAIM_BACKUP_PATH}", path)
      .replace(ORIGIN, this.options.origin ?? `http://127.0.0.1:${backups.storePort}`)
      .replace(/@(daily|weekly)-random/g, `0 ${(new Date().getHours() + 12) % 24} * * *`);
    return backups.apply(filled, this.name);
  }

  patchSchedule(spec: object) {
    return backups.objects.patch(this.k8upPath("schedules/claim-backups"), { spec });
  }

  k8upPath(rest: string): string {
    return `${K8UP_API}/namespaces/${this.name}/${rest}`;
  }

  add(apiVersion: string, kind: string, name: string, rest: JsonMap) {
    const metadata = { namespace: this.name, name };
    return backups.storage.apply(helmMerge({ apiVersion, kind, metadata }, rest));
  }

  claim(name: string) {
    return { namespace: this.name, name };
  }

  /** Makes a bound claim with these files, and returns its directory. */
  async addClaim(name: string, files: Record<string, string> = {}, more: JsonMap = {}) {
    await backups.storage.apply(
      helmMerge(claimOf(this.claim(name), claimSpec("1Mi", "late")), more),
    );
    return this.write(name, files);
  }

  /** Starts a pod that only holds the claim. */
  async addApp(name: string, claimName: string, spec: JsonMap = {}) {
    const usual = podSpec({ name: "data", persistentVolumeClaim: { claimName } });
    await this.add("v1", "Pod", name, {
      metadata: { labels: { app: name } },
      spec: { ...usual, ...spec },
    });
    await soon(`${name} runs`, async () => {
      const pod = await backups.objects.get(`${podsApiPath(this.name)}/${name}`);
      return pod && readPodProgress(pod).phase === "Running";
    });
  }

  async directoryOf(claim: string): Promise<string> {
    return backups.storage.directoryOf(await backups.storage.volumeOf(this.claim(claim)));
  }

  async write(claim: string, files: Record<string, string>): Promise<string> {
    const directory = await this.directoryOf(claim);
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
    return directory;
  }

  async read(claim: string): Promise<Record<string, string>> {
    const directory = await this.directoryOf(claim);
    const read = (name: string) => readFileSync(join(directory, name), "utf8");
    return Object.fromEntries(readdirSync(directory).map((name) => [name, read(name)]));
  }

  /** From now on, the worker reports that the data of the claim is gone. */
  async lose(claim: string) {
    backups.goneVolumes.add(await backups.storage.volumeOf(this.claim(claim)));
  }

  /** Makes the claim again with a new volume, as a new cluster would. */
  async replaceClaim(name: string, files: Record<string, string> = {}) {
    await backups.storage.delete(podsApiPath(this.name));
    await backups.storage.delete(pvcApiPath(this.claim(name)));
    await this.awaitNoClaim(name);
    return this.addClaim(name, files);
  }

  awaitNoClaim(name: string) {
    return soon(`${name} is gone`, async () => !(await getPvc(backups.objects, this.claim(name))));
  }

  backUp(exitCode = 0): Promise<string> {
    return expectClaims(`backup ${this.name}`, exitCode);
  }

  /** Writes what a cluster would that still has the claim's first volume. */
  backUpAsOldCluster(claim: string) {
    return this.sh(`time=$(date '+%F %T')
      save() { echo old | restic backup --host=${this.name} --stdin "$@"; }
      receipt=$(restic snapshots --json --tag=receipt=${claim} | jq -r '.[0].paths[0]')
      save --time="$time.5" --stdin-filename=/data/${claim}
      save --time="$time" --stdin-filename="$receipt" --tag=receipt=${claim}`);
  }

  /** Leaves a backup of these files, as a cluster would that has just restored the claim. */
  async backUpAsLaterCluster(claim: string, files: Record<string, string>) {
    const present = await this.read(claim);
    await this.write(claim, files);
    await this.backUp();
    await this.write(claim, present);
    await this.sh(`last=$(restic snapshots --json --tag=receipt=${claim} | jq '.[-1]')
      time=$(jq -r '.time[:19]' <<<"$last")
      restic forget "$(jq -r .id <<<"$last")"
      echo complete | restic backup --host=${this.name} --tag=receipt=${claim} --stdin \\
        --time="$(tr T ' ' <<<"$time")" \\
        --stdin-filename="receipt?claim=${claim}&volume=pvc-later&since=$time"'Z&result=complete'`);
  }

  /** Puts the wrapper of an earlier release in place, which backs up any volume. */
  useReleasedWrapper() {
    const path = `/api/v1/namespaces/${this.name}/configmaps/restic-wrapper`;
    const data = { restic: readFileSync(RELEASED_WRAPPER, "utf8") };
    return backups.objects.patch(path, { data });
  }

  /** `words`: the name of the claim, and options. */
  restore(words: string, exitCode = 0): Promise<string> {
    return expectClaims(`restore --yes ${this.name}/${words}`, exitCode);
  }

  async schedule() {
    const [schedule] = await selectBackupSchedules(backups.work(), [this.name]);
    if (schedule === undefined) throw new Error("no schedule");
    return schedule;
  }

  /** Starts a Backup or a Prune with the settings of the schedule, and without our commands. */
  async startJob(kind: "Backup" | "Prune", name: string, more: JsonMap = {}) {
    const spec = { ...(await this.schedule()).backupSpec, ...more };
    await this.add("k8up.io/v1", kind, name, { spec });
  }

  /** Waits for the end of the first run whose name begins like this. */
  outcome(kind: "backups" | "prunes", name: string) {
    return soon(`the end of ${this.name}/${name}`, async () => {
      const all = await backups.objects.list(this.k8upPath(kind));
      const found = all.find(({ metadata }) => metadata.name.startsWith(name));
      const outcome = found && parseK8upRun(found).outcome;
      return outcome !== "running" && outcome;
    });
  }

  /** Waits for a pod of K8up whose JSON matches, and returns its path. */
  async awaitK8upPod(pattern: RegExp): Promise<string> {
    const find = async () =>
      (await listK8upPods(backups.objects, this.name)).find((pod) =>
        pattern.test(JSON.stringify(pod)),
      );
    return podApiPath(await soon(`a pod with ${pattern.source}`, find));
  }

  /** Runs a script in which plain `restic` opens the repository. */
  sh(script: string): Promise<string> {
    const env = {
      PATH: `${join(backups.directory, "bin")}:${process.env["PATH"] ?? ""}`,
      // kubectl would write its cache into the working directory.
      HOME: backups.directory,
      TZ: "UTC",
      RESTIC_PASSWORD: PASSWORD,
      RESTIC_REPOSITORY: this.repository,
      RESTIC_CACHE_DIR: join(backups.directory, "caches", this.name),
    };
    return run(["bash", "-euo", "pipefail", "-c", script], { env });
  }

  /** What `status` says of the backups of this namespace. A finding makes it exit with 5. */
  async status(): Promise<{ findings: string; advice: string }> {
    const observed = await observeClaimBackups(backups.objects);
    if (observed === undefined) throw new Error("no schedule");
    const usual = {
      size: "1Mi",
      storage: "local",
      place: "w1",
      copy: "no",
      data: "present",
    } as const;
    const claims = Object.keys(observed.claims)
      .filter((claim) => claim.startsWith(`${this.name}/`))
      .map((claim): ClaimStatus => ({ ...usual, claim, lostWith: [] }));
    const listPods = () => backups.objects.list("/api/v1/pods");
    const terminatingClaims = await findTerminatingClaims(backups.objects, listPods, Date.now());
    const apps = appsWith({ claims, terminatingClaims, backups: observed });
    const ownText = (texts: string[]) =>
      texts
        .map(withoutCommandMarks)
        .filter((text) => text.includes(this.name))
        .join("\n");
    return {
      findings: ownText(statusOf({ apps }).warnings),
      advice: ownText(adviseOnMissingBackups(apps)),
    };
  }
}

/** The IDs in a list of snapshots, oldest first. */
export const snapshotIds = (text: string): string[] =>
  text.match(/(?<=^[ >] )[0-9a-f]{8}(?= )/gm) ?? [];
