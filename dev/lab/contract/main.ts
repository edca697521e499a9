/** `npm run contract -- SUITE`: compares a program with the contract that this project needs. */
import "../../../src/base/compileCache";
import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { errorText } from "../../../src/contract/errors";
import { say } from "../../support/progress";
import { giteaSuite, type GiteaOptions } from "./gitea/suite";
import { k0sSuite, type SuiteOptions } from "./k0s/suite";
import { kubernetesSuite, type KubernetesOptions } from "./kubernetes/suite";
import { nixosSuite, type NixosOptions } from "./nixos/suite";
import { RunRecord } from "./record";
import { Report } from "./report";

const USAGE = `usage: npm run contract -- k0s [--binary PATH] [--bin-dir DIR] [--json FILE]
  --binary PATH   a real k0s. Default: the lab's stand-in
  --bin-dir DIR   etcd and the kube-* programs, for a binary that does not contain them
  --json FILE     writes {"passed": N, "failed": N}
       npm run contract -- kubernetes [--plugin PATH | --official] [--json FILE]
  --plugin PATH   the official pulumi-resource-kubernetes. Default: the lab's stand-in
  --official      the same, built from its Go module
       npm run contract -- gitea [--binary PATH] [--json FILE]
  --binary PATH   another Gitea than the lab's. The stand-in of the unit tests is checked too
       npm run contract -- nixos [--nixpkgs DIR --microvm DIR --k0s-nix DIR] [--json FILE]
  --nixpkgs DIR, --microvm DIR, --k0s-nix DIR
                  the real inputs: all three or none. Default: the lab's units and flake`;

const SUITES = {
  k0s: k0sSuite,
  kubernetes: kubernetesSuite,
  gitea: giteaSuite,
  nixos: nixosSuite,
} as const;
type Suite = keyof typeof SUITES;

const isSuite = (name: string): name is Suite => Object.hasOwn(SUITES, name);

interface Options extends SuiteOptions, KubernetesOptions, GiteaOptions, NixosOptions {
  suite: Suite;
  json?: string;
}

function parse(): Options | undefined {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      binary: { type: "string" },
      "bin-dir": { type: "string" },
      plugin: { type: "string" },
      official: { type: "boolean", default: false },
      nixpkgs: { type: "string" },
      microvm: { type: "string" },
      "k0s-nix": { type: "string" },
      json: { type: "string" },
    },
  });
  const [suite = "", ...more] = positionals;
  if (!isSuite(suite) || more.length > 0) return undefined;
  const directory = values["bin-dir"];
  const { nixpkgs, microvm, "k0s-nix": k0sNix } = values;
  const hasInputs = nixpkgs !== undefined && microvm !== undefined && k0sNix !== undefined;
  // With one input missing, the suite would check the lab instead, and pass.
  if (!hasInputs && (nixpkgs ?? microvm ?? k0sNix) !== undefined) return undefined;
  return {
    suite,
    ...(hasInputs && { inputs: { nixpkgs, microvm, k0sNix } }),
    official: values.official,
    ...(values.plugin !== undefined && { plugin: resolve(values.plugin) }),
    ...(values.binary !== undefined && { binary: resolve(values.binary) }),
    ...(directory !== undefined && { binDirectory: resolve(directory) }),
    ...(values.json !== undefined && { json: resolve(values.json) }),
  };
}

async function main(): Promise<number> {
  const options = parse();
  if (options === undefined) {
    say(USAGE);
    return 2;
  }
  if (options.suite === "k0s" && process.getuid?.() !== 0)
    throw new Error("the suite needs root: run it with sudo");
  const report = new Report();
  await RunRecord.sweep();
  const record = RunRecord.create();
  const end = (): void => {
    void record.remove(false).finally(() => process.exit(130));
  };
  process.once("SIGINT", end);
  process.once("SIGTERM", end);
  try {
    await SUITES[options.suite](report, record, options);
  } catch (error) {
    // The report has failed checks. Anything else is a fault of the suite or of the machine.
    if (report.counts.failed === 0) throw error;
  } finally {
    const failed = report.counts.failed > 0;
    await record.remove(failed);
    if (failed) say(`the logs are in ${record.directory}`);
  }
  if (options.json !== undefined) writeFileSync(options.json, JSON.stringify(report.counts));
  process.stdout.write(`${report.summary}\n`);
  return report.counts.failed === 0 ? 0 : 1;
}

main().then(
  (code) => {
    process.exitCode = code;
  },
  (error: unknown) => {
    say(`contract: ${errorText(error)}`);
    process.exitCode = 1;
  },
);
