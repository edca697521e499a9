/** The backups as users type them, on the site of `npm run lab` with larger workers. */
import { spawn } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseDocument } from "yaml";
import { inOperator } from "../../lab/machines/network";
import { sshCommand, sshTarget } from "../../lab/machines/ssh";
import { checkout, stateDirectory } from "../../lab/paths";
import { labEnvironment } from "../../lab/stack/environment";
import { BACKUP_KEYS, OBJECT_STORE_KEY, objectStoreCommand } from "../../lab/standIns/objectStore";
import { run } from "../../support/command";
import { say, step } from "../../support/progress";
import { aligned, median, rounded } from "../figures";
import type { Options } from "../options";
import { DATABASE, IDLE, NAMESPACE, appManifests, claimManifest } from "./apps";

const SITE = join(checkout, "stacks", "lab.yaml");
const FILE_SYSTEMS = { kw1: "xfs", kw2: "ext4" };
const STORE = "198.18.0.1:7071";
const BUCKET = `s3:http://${STORE}/backups`;
const LIMITS = { timeoutSeconds: 3600 };

/** Medians in seconds. `against` is what the name of the row compares it with. */
export interface BackupFigure {
  name: string;
  seconds: number;
  against?: number;
}

const inLab = (command: string[], input = ""): Promise<string> => {
  const env = { ...labEnvironment(), ...BACKUP_KEYS };
  return run(inOperator(command), { ...LIMITS, cwd: checkout, env, input });
};
const ours = (...words: string[]): Promise<string> => inLab(["pulumi-microvm", ...words]);
const kubectl = (...words: string[]): Promise<string> =>
  inLab(["kubectl", "-n", NAMESPACE, ...words]);
const onWorker = (script: string): Promise<string> =>
  run(sshCommand(...sshTarget("kw1"), "sh", "-es"), { ...LIMITS, input: script });
const lab = (...words: string[]): Promise<string> =>
  run([join(checkout, "dev", "lab", "run"), "lab", ...words], LIMITS);

async function timed(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return (performance.now() - began) / 1000;
}

async function medianOf(rounds: number, measure: () => Promise<number>): Promise<number> {
  const all: number[] = [];
  while (all.length < rounds) all.push(await measure());
  say(`    ${all.map((one) => rounded(one)).join(", ")}`);
  return median(all);
}

export async function measureBackups({ rounds }: Options): Promise<BackupFigure[]> {
  if (existsSync(stateDirectory)) throw new Error("it needs a new lab: npm run lab -- down");
  const original = readFileSync(SITE, "utf8");
  const site = parseDocument(original);
  for (const [worker, fsType] of Object.entries(FILE_SYSTEMS)) {
    site.setIn(["vms", worker, "volumes", "var"], { size: "12GiB", mountPoint: "/var", fsType });
  }
  for (const host of ["hv1", "hv2"]) site.setIn(["hypervisors", host, "disk"], "16GiB");
  writeFileSync(SITE, site.toString());
  let stopStore = (): unknown => undefined;
  try {
    await step("starting the lab", () => lab());
    stopStore = await serveBucket();
    await step("backup setup", () => ours("backup", "setup", BUCKET, "--yes"));
    await kubectl("create", "namespace", NAMESPACE);
    return [
      ...(await step("small PVCs", () => measureSmallClaims(rounds))),
      ...(await step("a quiet PVC", () => measureQuietClaim(rounds))),
      ...(await step("databases", () => measurePauses(rounds))),
    ];
  } finally {
    stopStore();
    await lab("down");
    writeFileSync(SITE, original);
  }
}

async function serveBucket(): Promise<() => unknown> {
  const directory = join(stateDirectory, "bench-bucket");
  mkdirSync(directory);
  const { command, env } = await objectStoreCommand(directory, STORE, "backups");
  const [program = "", ...words] = inOperator(command);
  const server = spawn(program, words, { env, stdio: "ignore" });
  await inLab(["curl", "--silent", "--retry", "10", "--retry-connrefused", `http://${STORE}`]);
  return () => server.kill();
}

async function apply(items: object[]): Promise<void> {
  const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  await inLab(["kubectl", "apply", "-f", "-"], list);
}

async function startApp(node: string, program: string, claims: string[]): Promise<void> {
  await apply(appManifests(node, program, claims));
  await kubectl("wait", "pods", "--all", "--for=condition=Ready", "--timeout=30m");
}

/** The lab's app and Gitea have two PVCs. The others alternate between the workers. */
async function measureSmallClaims(rounds: number): Promise<BackupFigure[]> {
  let count = 2;
  const timeWith = async (total: number): Promise<number> => {
    const names = Array.from({ length: total - count }, (_, index) => `small-${count + index}`);
    count = total;
    await startApp("kw1", IDLE, names.slice(0, names.length / 2));
    await startApp("kw2", IDLE, names.slice(names.length / 2));
    return medianOf(rounds, () => timed(() => ours("backup", "--all")));
  };
  const four = await timeWith(4);
  const ten = await timeWith(10);
  return [
    { name: "backup --all, 4 PVCs", seconds: four },
    { name: "100 PVCs, against 10", seconds: await timeWith(100), against: ten },
  ];
}

/** Each round has new data, and plain restic runs on the same worker, with a new repository. */
async function measureQuietClaim(rounds: number): Promise<BackupFigure[]> {
  await startApp("kw1", IDLE, ["quiet"]);
  const volume = await kubectl("get", "pvc", "quiet", "-o", "jsonpath={.spec.volumeName}");
  const path = await kubectl("get", "pv", volume, "-o", "jsonpath={.spec.local.path}");
  const times: Record<"backup" | "plainBackup" | "restore" | "plainRestore", number>[] = [];
  for (let round = 1; round <= rounds; round++) {
    const plain = (words: string): Promise<string> =>
      onWorker(`export AWS_ACCESS_KEY_ID=${OBJECT_STORE_KEY.id} RESTIC_PASSWORD=bench
        export AWS_SECRET_ACCESS_KEY=${OBJECT_STORE_KEY.secret}
        restic --quiet --repo ${BUCKET}/plain-${round} ${words}`);
    const copy = `copy-${round}`;
    await plain("init");
    await onWorker(`for n in $(seq 16); do head -c 128M /dev/urandom >${path}/$n; done; sync`);
    await apply([claimManifest(copy)]);
    const plainBackup = await timed(() => plain(`backup ${path}`));
    const backup = await timed(() => ours("pvc", "backup", `${NAMESPACE}/quiet`));
    const plainRestore = await timed(() => plain("restore latest --verify --target /var/plain"));
    await onWorker("rm -r /var/plain; sync");
    const words = ["pvc", "restore", `${NAMESPACE}/${copy}`, "--from", `${NAMESPACE}/quiet`];
    const restore = await timed(() => ours(...words, "--yes"));
    times.push({ backup, plainBackup, restore, plainRestore });
    say(`    ${JSON.stringify(times.at(-1))}`);
  }
  const of = (key: keyof (typeof times)[number]): number => median(times.map((one) => one[key]));
  return [
    { name: "2 GiB, against restic", seconds: of("backup"), against: of("plainBackup") },
    { name: "its restore", seconds: of("restore"), against: of("plainRestore") },
  ];
}

async function measurePauses(rounds: number): Promise<BackupFigure[]> {
  const figures: BackupFigure[] = [];
  await kubectl("delete", "pods,pvc", "--all");
  for (const worker of Object.keys(FILE_SYSTEMS)) {
    await run(sshCommand(...sshTarget(worker), "find /var/openebs -size +100M -delete"), LIMITS);
  }
  for (const [worker, fsType] of Object.entries(FILE_SYSTEMS)) {
    await startApp(worker, DATABASE, [fsType]);
    const seconds = await medianOf(rounds, async () => {
      const printed = await ours("pvc", "backup", `${NAMESPACE}/${fsType}`);
      return Number(/paused for ([\d.]+) s/.exec(printed)?.[1]);
    });
    figures.push({ name: `the pause on ${fsType}`, seconds });
    await kubectl("delete", "pod", fsType);
  }
  return figures;
}

export const backupsTable = (figures: readonly BackupFigure[]): string =>
  aligned([
    ["", "seconds", "against", "ratio"],
    ...figures.map(({ name, seconds, against }) => [
      name,
      ...[seconds, against, against && seconds / against].map((one) =>
        one === undefined ? "" : String(rounded(one)),
      ),
    ]),
  ]);
