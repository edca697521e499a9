/** Facts from the real nixpkgs, microvm.nix and k0s-nix. Nothing is fetched or built. */
import { existsSync, mkdirSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { run } from "../../../support/command";
import { labSource } from "../../paths";
import { entry, outputOf, type Source, type System } from "./facts";
import { programsOfPackage } from "./packages";
import { writeSite } from "./sites";

/** Directories. */
export interface Inputs {
  nixpkgs: string;
  microvm: string;
  k0sNix: string;
}

const EVALUATION_SECONDS = 1800;
/** Nix first collects garbage at this size. That is slow, and about three systems fit. */
const HEAP_SIZE = "2G";

const strings = z.array(z.string());
const system = z.object({
  units: z.record(z.string(), z.object({ text: z.string(), wantedBy: strings })),
  packages: strings,
  sshd: z.record(z.string(), z.string()),
  nixFeatures: strings,
  locale: z.string(),
  modules: z.object({
    loweredSysctls: strings,
    unfaithfulOptions: strings,
    activation: z.string(),
    xfsAtBoot: strings,
  }),
  runner: z.string().default(""),
});
const evaluation = z.object({ output: z.unknown(), systems: z.record(z.string(), system) });

export const directoriesOf = (inputs: Inputs) => ({
  nixpkgs: flakeAt(inputs.nixpkgs, "--nixpkgs"),
  microvm: flakeAt(inputs.microvm, "--microvm"),
  k0s: flakeAt(inputs.k0sNix, "--k0s-nix"),
});

export function fromRealInputs(inputs: Inputs): Source {
  const directories = directoriesOf(inputs);
  return async (site, scratch) => {
    writeSite(site, scratch);
    const found = evaluation.parse(await evaluate("real.nix", { ...directories, site: scratch }));
    const output = outputOf(JSON.stringify(found.output));
    const systemOf = (name: string): System => toSystem(name, entry(found.systems, name));
    const guests = Object.values(site.json.machines).map(async (machine) => ({
      ...systemOf(machine.name),
      site: machine,
      output: entry(output.machines, machine.name),
      runner: await layOut(entry(found.systems, machine.name).runner, join(scratch, machine.name)),
    }));
    const hypervisors = Object.keys(output.hypervisors).map(systemOf);
    return { output, hypervisors, guests: await Promise.all(guests) };
  };
}

function flakeAt(directory: string, option: string): string {
  if (existsSync(join(directory, "flake.nix"))) return realpathSync(directory);
  throw new Error(`${option}: ${directory} has no flake.nix: give the root of its repository`);
}

/** With the empty store `dummy://`, an import from a derivation fails instead of building it. */
export async function evaluate(nixFile: string, paths: Record<string, string>): Promise<unknown> {
  const file = join(labSource, "contract", "nixos", nixFile);
  const values = Object.entries(paths).flatMap(([name, path]) => ["--argstr", name, path]);
  const text = await run(["nix-instantiate", "--eval", "--strict", "--json", file, ...values], {
    env: { GC_INITIAL_HEAP_SIZE: HEAP_SIZE, ...process.env, NIX_REMOTE: "dummy://" },
    timeoutSeconds: EVALUATION_SECONDS,
  });
  return JSON.parse(text);
}

function toSystem(name: string, found: z.infer<typeof system>): System {
  const { units, sshd, nixFeatures, locale, modules, packages } = found;
  return {
    ...{ name, units, sshd, nixFeatures, locale, modules },
    programs: new Set(packages.flatMap(programsOfPackage)),
    programsIn: (directory) =>
      programsOfPackage(/^\/nix\/store\/\w+-([^/]+)\/bin$/.exec(directory)?.[1] ?? ""),
  };
}

/** Runs microvm.nix's commands that build a runner. They only write files and links below $out. */
async function layOut(commands: string, directory: string): Promise<string> {
  mkdirSync(directory);
  const keep = 'keep() { file=$(mktemp -p "$PWD") && printf %s "$1" >"$file" && echo "$file"; }';
  const out = join(directory, "runner");
  const env = { ...process.env, out };
  await run(["bash", "-eu"], { cwd: directory, env, input: `${keep}\n${commands}` });
  return out;
}
