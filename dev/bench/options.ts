/** The command line of `npm run bench`. Pure. */
import { parseArgs } from "node:util";
import type { Inputs } from "../lab/contract/nixos/real";

/** `USAGE` describes them. */
const NAMES = [
  "noop",
  "commands",
  "traffic",
  "trips",
  "starts",
  "evaluation",
  "cluster",
  "bootstrap",
  "copies",
  "move",
  "images",
  "backups",
  "pause",
  "restore",
  "help",
  "tree",
  "forecast",
] as const;
export type Subject = (typeof NAMES)[number];

export interface Options {
  only: Subject;
  /** Numbers of VMs in ascending order; of `cluster`: of nodes; of `evaluation`: of systems. */
  sizes: number[];
  rounds: number;
  json: boolean;
  /** Only for `evaluation`, which requires them. */
  inputs?: Inputs;
  /** Only for `tree`, `pause` and `restore`: a built checkout of another release. */
  baseline?: string;
}

export const USAGE =
  "usage: npm run bench -- [--only SUBJECT] [--sizes 3,30] [--rounds 3] [--json]\n" +
  "       --only   noop (default): passes without changes; starts: starts of VMs (--sizes 20);\n" +
  "                commands: pulumi-microvm up, compared with Pulumi, after npm run lab;\n" +
  "                traffic: requests, bytes, logins and round trips of each command, after\n" +
  "                npm run lab. It leaves a large cluster (--sizes 300 namespaces);\n" +
  "                trips: only the round trips of a push and of a restart, as medians;\n" +
  "                cluster: an up of 3+2 from nothing, and passes over nodes (--sizes 100);\n" +
  "                bootstrap: an up of 1+2 from nothing until Flux runs it, and passes over it;\n" +
  "                copies: copy up of 1+1, compared with a plain up;\n" +
  "                move: the copy of an image, compared with ssh tar -S | ssh tar -x;\n" +
  "                images: images load of 1 GiB, compared with ssh ctr images import;\n" +
  "                backups: small and large PVCs, and the pause of a database, in a new lab;\n" +
  "                pause: a worker's backup of a PVC with many files (--sizes 1000000),\n" +
  "                compared with --baseline DIR;\n" +
  "                restore: a worker's part of a restore of 2 GiB, compared with restic, and\n" +
  "                with --baseline DIR;\n" +
  "                help: pulumi-microvm --help, compared with node -e 0;\n" +
  "                tree: the read of an unchanged commit (--sizes 100), compared with plain\n" +
  "                files, or with --baseline DIR, a built checkout with src/;\n" +
  "                forecast: what Flux does with one changed file (--sizes 100 Kustomizations);\n" +
  "                evaluation: Nix for real systems, cold and after edits (--sizes 30), with\n" +
  "                --nixpkgs DIR --microvm DIR --k0s-nix DIR, checkouts of the inputs\n" +
  "       --json   prints only JSON on standard output; use npm run --silent";

/** The largest number of VMs of the bench's site on one host. */
export const MOST_VMS_PER_HOST = 150;

/** The lab routes no more addresses to its hosts. */
const MOST_NODES = 150;

/** A hypervisor, a controller and a worker. */
const FEWEST_SYSTEMS = 3;

interface SubjectOptions {
  defaultSizes: string;
  mostVms: number;
}
const SUBJECTS: Readonly<Record<Subject, SubjectOptions>> = {
  noop: { defaultSizes: "3,30,100", mostVms: 2 * MOST_VMS_PER_HOST },
  commands: { defaultSizes: "3", mostVms: 3 },
  traffic: { defaultSizes: "300", mostVms: 1000 },
  trips: { defaultSizes: "3", mostVms: 3 },
  starts: { defaultSizes: "20", mostVms: MOST_VMS_PER_HOST },
  evaluation: { defaultSizes: "30", mostVms: 200 },
  cluster: { defaultSizes: "100", mostVms: MOST_NODES },
  bootstrap: { defaultSizes: "3", mostVms: 3 },
  copies: { defaultSizes: "2", mostVms: 2 },
  move: { defaultSizes: "1", mostVms: 1 },
  images: { defaultSizes: "2", mostVms: 2 },
  backups: { defaultSizes: "3", mostVms: 3 },
  pause: { defaultSizes: "1000000", mostVms: 10_000_000 },
  restore: { defaultSizes: "1", mostVms: 1 },
  help: { defaultSizes: "1", mostVms: 1 },
  tree: { defaultSizes: "100", mostVms: 1000 },
  forecast: { defaultSizes: "100", mostVms: 1000 },
};
export const MOST_VMS = SUBJECTS.noop.mostVms;

export function parseOptions(words: string[]): Options {
  const { values } = parseArgs({
    args: words,
    options: {
      only: { type: "string", default: "noop" },
      sizes: { type: "string" },
      rounds: { type: "string", default: "3" },
      json: { type: "boolean", default: false },
      baseline: { type: "string" },
      nixpkgs: { type: "string" },
      microvm: { type: "string" },
      "k0s-nix": { type: "string" },
    },
  });
  const only = subject(values.only);
  const { defaultSizes, mostVms } = SUBJECTS[only];
  const texts = (values.sizes ?? defaultSizes).split(",");
  const sizes = texts.map((text) => wholeNumber("--sizes", text, mostVms));
  const options = {
    only,
    sizes: [...new Set(sizes)].sort((a, b) => a - b),
    rounds: wholeNumber("--rounds", values.rounds, 100),
    json: values.json,
    ...(values.baseline !== undefined && { baseline: values.baseline }),
  };
  if (only !== "evaluation") return options;
  const { nixpkgs, microvm, "k0s-nix": k0sNix } = values;
  if (nixpkgs === undefined || microvm === undefined || k0sNix === undefined) {
    throw new Error(`--only evaluation requires --nixpkgs, --microvm and --k0s-nix\n${USAGE}`);
  }
  if (sizes.length > 1 || sizes.some((size) => size < FEWEST_SYSTEMS)) {
    throw new Error(`--sizes: evaluation takes one number of at least ${FEWEST_SYSTEMS}\n${USAGE}`);
  }
  return { ...options, inputs: { nixpkgs, microvm, k0sNix } };
}

function subject(text: string): Subject {
  const known = NAMES.find((one) => one === text);
  if (known !== undefined) return known;
  const names =
    "noop, starts, evaluation, cluster, bootstrap, copies, move, images, backups, commands, " +
    "pause, restore, traffic, trips, help, tree or forecast";
  throw new Error(`--only: ${JSON.stringify(text)} is not ${names}\n${USAGE}`);
}

function wholeNumber(option: string, text: string, most: number): number {
  const number = Number(text);
  if (/^\d+$/.test(text) && number >= 1 && number <= most) return number;
  throw new Error(`${option}: ${JSON.stringify(text)} is not a number from 1 to ${most}\n${USAGE}`);
}
