/**
 * What kubectl, restic and curl answer to the daily check. tests/kube/claims/dailyCheck.ts runs the
 * check with the real programs.
 */
import { readFileSync } from "node:fs";
import type { Answer, Call } from "./run";

const START = Date.now();
const ago = (hours: number): string =>
  new Date(START - hours * 3_600_000).toISOString().replace(/\.\d+/, "");

const UID = "0f6c2d9e-1b7a-4c3d-8e5f-6a7b8c9d0e1f";
const CLAIMS = "s3:https://s3.example.org/backups/site";
const CLUSTER = `${CLAIMS}.cluster`;
const IDS = { [CLAIMS]: "a".repeat(64), [CLUSTER]: "b".repeat(64) };
const PASSWORD = "the-password";
export const PING_URL = "https://monitor.example.org/ping/the-token";

export const TROUBLES = [
  "an old backup of the cluster",
  "a failed pruning",
  "a second cluster",
  "an old backup of a PVC",
  "a wiped repository",
  "damaged data",
  "a dead worker",
  "a dead controller",
] as const;
export type Trouble = (typeof TROUBLES)[number];

interface ApiObject {
  kind: string;
  metadata: { name: string; uid?: string };
  data?: Record<string, string>;
  status?: { conditions: { type: string; status: string }[] };
}

function apiObject(kind: string, name: string, fields: object = {}, namespace = "k8up"): ApiObject {
  const metadata = { name, namespace, uid: UID, creationTimestamp: ago(1000) };
  return { kind, metadata, ...fields };
}

const secret = (name: string, key: string, value: string): ApiObject =>
  apiObject("Secret", name, { data: { [key]: btoa(value) } });

const withCondition = (type: string, status: string): object => ({
  status: { conditions: [{ type, status, lastTransitionTime: ago(2) }] },
});

const snapshot = (hostname: string, path: string, hours: number): object => ({
  id: "c".repeat(64),
  time: ago(hours),
  hostname,
  paths: [path],
});

const printJson = (value: unknown): Answer => ({ stdout: `${JSON.stringify(value)}\n` });

/** The result of a good check of yesterday, as earlier releases store it. */
export const YESTERDAY = JSON.stringify({
  time: ago(24),
  isUrlCalled: true,
  nextShare: 5,
  repositories: IDS,
  faults: [],
});

export class CheckedSite {
  /** The text in the ConfigMap backup-check-result. */
  result: string | undefined = YESTERDAY;
  pings = 0;
  /** The shares that were read back without damage, as `REPOSITORY 5/28`. */
  readonly shares: string[] = [];
  /** The programs for which this stand-in has no answer. */
  readonly unknown: string[] = [];

  constructor(private readonly troubles: readonly Trouble[] = []) {}

  answer(call: Call): Answer {
    const [program = "", ...args] = call.words;
    const operands = args.filter((word) => !word.startsWith("--"));
    const option = (name: string): string | undefined =>
      args.find((word) => word.startsWith(`--${name}`))?.slice(name.length + 3);
    if (program === "kubectl") return this.kubectl(operands, option, call.input);
    if (program === "restic") return this.restic(operands, option("read-data-subset"), call);
    if (program === "curl") return this.curl(call.input);
    this.unknown.push(program);
    return { code: 127 };
  }

  private has(trouble: Trouble): boolean {
    return this.troubles.includes(trouble);
  }

  private objects(): ApiObject[] {
    const settings = {
      repository: CLAIMS,
      credentials: "RESTIC_PASSWORD secret claim-backups RESTIC_PASSWORD\n",
      stack: "site",
      clusterSchedule: "daily",
      stoppedMembers: "/_/",
      claimHours: "30",
      namespaces: '["shop"]',
    };
    const pruneFault = this.has("a failed pruning") ? "403 Forbidden" : "";
    const renewTime = ago(this.has("a dead controller") ? 2 : 0);
    const { result } = this;
    return [
      apiObject("ConfigMap", "backup-store", { data: settings }),
      apiObject("ConfigMap", "cluster-backup-result", { data: { fault: "", pruneFault } }),
      ...(result ? [apiObject("ConfigMap", "backup-check-result", { data: { result } })] : []),
      secret("claim-backups", "RESTIC_PASSWORD", PASSWORD),
      secret("backup-ping", "site", PING_URL),
      apiObject("Namespace", "kube-system"),
      apiObject("Schedule", "claim-backups", { spec: { backup: {} } }, "shop"),
      apiObject("PersistentVolumeClaim", "data", { spec: { volumeName: "pvc-1" } }, "shop"),
      apiObject(
        "Node",
        "kw1",
        withCondition("Ready", this.has("a dead worker") ? "False" : "True"),
      ),
      apiObject("Lease", "k0s-ctrl-kc1", { spec: { renewTime } }),
      apiObject("EtcdMember", "kc1", withCondition("Joined", "True")),
      // A removed controller.
      apiObject("Lease", "k0s-ctrl-kc2", { spec: { renewTime: ago(500) } }),
    ];
  }

  private kubectl(
    [verb, kinds = "", name]: string[],
    option: (name: string) => string | undefined,
    input: string,
  ): Answer {
    if (verb === "create") {
      return { stdout: readFileSync(option("from-file")?.replace("result=", "") ?? "", "utf8") };
    }
    if (verb === "apply") {
      this.result = input;
      return {};
    }
    const wanted = kinds.split(",").map((kind) => kind.replace(/s(\..*)?$/, ""));
    const items = this.objects().filter(({ kind }) => wanted.includes(kind.toLowerCase()));
    if (items.length === 0) return { code: 1, stderr: `error: no resource type "${kinds}"\n` };
    if (name === undefined) return printJson({ kind: "List", items });
    const found = items.find(({ metadata }) => metadata.name === name);
    if (found !== undefined) return printObject(found, option("output") ?? "");
    if (option("ignore-not-found") !== undefined) return {};
    return { code: 1, stderr: `Error from server (NotFound): ${kinds}s "${name}" not found\n` };
  }

  private restic([verb]: string[], share: string | undefined, call: Call): Answer {
    const { repository, password } = call;
    const id = IDS[repository];
    if (id === undefined) return { code: 10, stderr: "Fatal: repository does not exist\n" };
    if (password !== PASSWORD) return { code: 12, stderr: "Fatal: wrong password\n" };
    const isCluster = repository === CLUSTER;
    if (verb === "cat") {
      const isWiped = !isCluster && this.has("a wiped repository");
      return printJson({ version: 2, id: isWiped ? "d".repeat(64) : id });
    }
    if (verb === "snapshots") return printJson(isCluster ? this.ofCluster() : this.ofClaims());
    if (verb === "list") return { stdout: `${"e".repeat(64)}\n` };
    if (!isCluster && this.has("damaged data")) return { code: 1, stderr: "pack is damaged\n" };
    if (share !== undefined) this.shares.push(`${repository} ${share}`);
    return {};
  }

  private ofCluster(): object[] {
    const own = snapshot(UID, "/backup", this.has("an old backup of the cluster") ? 40 : 5);
    return this.has("a second cluster") ? [own, snapshot("another", "/backup", 5)] : [own];
  }

  private ofClaims(): object[] {
    const paths = ["/data/data", "/receipt?claim=data&volume=pvc-1&result=complete"];
    return paths.map((path) => snapshot("shop", path, this.has("an old backup of a PVC") ? 40 : 5));
  }

  private curl(configuration: string): Answer {
    if (!configuration.includes(`"${PING_URL}"`)) return { code: 3, stdout: "000" };
    this.pings += 1;
    return { stdout: "200", body: "OK" };
  }
}

function printObject(object: ApiObject, format: string): Answer {
  if (format === "json") return printJson(object);
  if (format.includes(".metadata.uid")) return { stdout: `${object.metadata.uid}.` };
  if (format.includes(".status")) return { stdout: object.status?.conditions[0]?.status ?? "" };
  const value = object.data?.[/index \. "(.*?)"/.exec(format)?.[1] ?? ""] ?? "";
  const afterActions = format.slice(format.lastIndexOf("}}") + 2);
  return { stdout: (format.includes("base64decode") ? atob(value) : value) + afterActions };
}
