/**
 * The read of an unchanged tree from its commit. The baseline is another release, or else the same
 * files outside of Git.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { gitOutput } from "../../src/base/git";
import { outputOf } from "../../src/base/process";
import { checkout } from "../lab/paths";
import { aligned, median, rounded } from "./figures";
import type { Options } from "./options";

const FILES_PER_APP = 10;

/** Medians. The ratios are ours to the baseline's. */
interface Figures {
  kustomizations: number;
  oursMs: number;
  baselineMs: number;
  ratio: number;
  oursProcessorMs: number;
  baselineProcessorMs: number;
  processorRatio: number;
}

interface Times {
  ms: number;
  processorMs: number;
}

/**
 * Prints the times of what `validate` does with a tree. It runs in a new process, as for a user.
 * Fields 14 to 17 of `stat` are the processor times of the process and its children, in 10 ms.
 */
const READ = `
const [product, directory] = process.argv.slice(1);
const { checkGitTree } = require(product + "/bin/src/commands/stack/tree");
const ticks = () => fs.readFileSync("/proc/self/stat", "utf8").split(" ").slice(13, 17)
  .reduce((sum, one) => sum + Number(one), 0);
const gitOps = { tree: { directory, path: "cluster" }, repository: { owner: "a", name: "b" },
  branch: "main", settings: {}, seeds: [] };
const note = (text) => assert.match(text, /is in no Git repository/);
const start = { ms: performance.now(), ticks: ticks() };
checkGitTree({ note }, gitOps, { vms: [], hypervisors: [] }).then(() =>
  console.log("%d %d", performance.now() - start.ms, 10 * (ticks() - start.ticks)));
`;

export async function measureTree(options: Options): Promise<Figures[]> {
  const all: Figures[] = [];
  for (const size of options.sizes) {
    const scratch = mkdtempSync(join(tmpdir(), "bench-tree-"));
    try {
      all.push(await measure(scratch, size, options));
    } finally {
      rmSync(scratch, { recursive: true });
    }
  }
  return all;
}

async function measure(
  scratch: string,
  size: number,
  { rounds, baseline }: Options,
): Promise<Figures> {
  const plain = join(scratch, "plain");
  const repository = join(scratch, "repository");
  writeTree(plain, size);
  cpSync(plain, repository, { recursive: true });
  const git = (...args: string[]): Promise<string> => gitOutput(repository, args);
  await git("init", "--initial-branch=main");
  await git("add", "--all");
  await git("-c", "user.name=bench", "-c", "user.email=bench@example.org", "commit", "-m", "Tree");
  const env = { ...process.env, XDG_CACHE_HOME: join(scratch, "cache") };
  const read = async (product: string, tree: string): Promise<Times> => {
    const printed = await outputOf(process.execPath, ["-e", READ, product, tree], { env });
    const [ms = NaN, processorMs = NaN] = printed.split(" ").map(Number);
    return { ms, processorMs };
  };
  const ours: Times[] = [];
  const others: Times[] = [];
  for (let round = 0; round <= rounds; round++) {
    ours.push(await read(checkout, repository));
    others.push(
      await (baseline === undefined ? read(checkout, plain) : read(resolve(baseline), repository)),
    );
  }
  // The first round fills the cache of builds.
  const middle = (all: Times[], key: keyof Times): number =>
    Math.round(median(all.slice(1).map((one) => one[key])));
  return {
    kustomizations: size,
    oursMs: middle(ours, "ms"),
    baselineMs: middle(others, "ms"),
    ratio: rounded(middle(ours, "ms") / middle(others, "ms")),
    oursProcessorMs: middle(ours, "processorMs"),
    baselineProcessorMs: middle(others, "processorMs"),
    processorRatio: rounded(middle(ours, "processorMs") / middle(others, "processorMs")),
  };
}

function writeTree(root: string, size: number): void {
  const write = (path: string, content: object): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), JSON.stringify(content, null, 2));
  };
  for (let app = 0; app < size; app++) {
    const path = `apps/app${app}`;
    write(`cluster/app${app}.yaml`, {
      apiVersion: "kustomize.toolkit.fluxcd.io/v1",
      kind: "Kustomization",
      metadata: { name: `app${app}`, namespace: "flux-system" },
      spec: { path, sourceRef: { kind: "GitRepository", name: "flux-system" } },
    });
    const resources = Array.from({ length: FILES_PER_APP }, (_, index) => `a${app}-${index}.yaml`);
    write(`${path}/kustomization.yaml`, { resources });
    for (const name of resources) {
      const metadata = { name, namespace: "default" };
      const data = { text: "x".repeat(1000) };
      write(`${path}/${name}`, { apiVersion: "v1", kind: "ConfigMap", metadata, data });
    }
  }
}

export const treeTable = (all: readonly Figures[]): string =>
  aligned([
    ["size", "ours ms", "base ms", "ratio", "ours cpu", "base cpu", "ratio"],
    ...all.map((one) => Object.values(one).map(String)),
  ]);
