/** The flake's output `pulumiMicrovm`, version 1: docs/hosts.md#the-flake-output. Pure. */
import { z } from "zod";
import { DOCS } from "../contract/manual";
import { nixosAccessSchema } from "../contract/resources/systemAccess";
import type { SiteModel } from "../site/model";

export const FLAKE_OUTPUT = "pulumiMicrovm";

/** As in `nix build --json`, since JSON cannot have a set with `outPath`. */
const derivation = z
  .object({ drvPath: z.string(), outputs: z.object({ out: z.string() }) })
  .transform(({ drvPath, outputs }) => ({ drvPath, outPath: outputs.out }));
/** Package -> version. Several versions of one package are in one text. */
const packages = z.record(z.string(), z.string()).default({});
/** NixOS's `warnings` of a machine. */
const warnings = z.array(z.string()).default([]);
/** The platform, such as `x86_64-linux`. */
const system = z.string().optional();
/** The k0s of a cluster member. `unit` changes exactly when an activation restarts k0s. */
const k0s = z.object({ version: z.string(), unit: z.string(), configuration: z.string() });
const machine = z
  .object({
    drvPath: z.string(),
    outputs: z.object({ out: z.string() }),
    toplevel: derivation,
    closureInfo: derivation,
    hardware: z.string(),
    liveSwitch: z.boolean().default(false),
    system,
    k0s: k0s.optional(),
    packages,
    warnings,
  })
  .transform(({ drvPath, outputs, ...rest }) => ({
    runner: { drvPath, outPath: outputs.out },
    ...rest,
  }));
const hypervisor = z
  .object({
    drvPath: z.string(),
    outputs: z.object({ out: z.string() }),
    system,
    packages,
    bootHash: z.string().default(""),
    bus: z.string().optional(),
    access: nixosAccessSchema.optional(),
    warnings,
  })
  .transform(({ drvPath, outputs, ...rest }) => ({
    toplevel: { drvPath, outPath: outputs.out },
    ...rest,
  }));
const output = z.object({
  version: z.literal(1),
  machines: z.record(z.string(), machine),
  hypervisors: z.record(z.string(), hypervisor).default({}),
  /** Added by the program: what Nix printed. */
  warnings,
});

/** The derivations of one machine, each with its output. */
export type Machine = z.infer<typeof machine>;
export type HypervisorSystem = z.infer<typeof hypervisor>;
export type FlakeOutput = z.infer<typeof output>;

/** Validates the output. The fault lists each attribute that is not as documented. */
export function parseFlakeOutput(json: unknown): FlakeOutput | { fault: string } {
  const parsed = output.safeParse(json);
  if (parsed.success) return parsed.data;
  const faults = parsed.error.issues.map((issue) => `${issue.path.join(".")}: ${issue.message}`);
  return {
    fault:
      `its output ${FLAKE_OUTPUT} is not as documented in ${DOCS}/hosts.md#the-flake-output:\n  ` +
      faults.join("\n  "),
  };
}

/** Lists the .drv files of all systems, which a build needs in the store. */
export function outputDerivations({ machines, hypervisors }: FlakeOutput): string[] {
  return [
    ...Object.values(machines).flatMap((one) => [one.runner, one.toplevel, one.closureInfo]),
    ...Object.values(hypervisors).map((one) => one.toplevel),
  ].map(({ drvPath }) => drvPath);
}

/** Lists the .drv files of one system that is not yet validated. Undefined if it is invalid. */
export function systemDerivations(entry: { kind: string; value: unknown }): string[] | undefined {
  const output = parseFlakeOutput({ version: 1, machines: {}, [entry.kind]: { one: entry.value } });
  return "fault" in output ? undefined : outputDerivations(output);
}

/** Compares the output with the site. Returns a message with a remedy for each mismatch. */
export function flakeSiteMismatches(output: FlakeOutput, model: SiteModel): string[] {
  const { machines, hypervisors } = output;
  const systems = model.hypervisors.filter(({ system }) => system !== undefined);
  return [
    ...missing("machines", machines, model.vms, "build each machine of site.json, as mkSite does"),
    ...missing(
      "hypervisors",
      hypervisors,
      systems,
      "give mkSite modules.hypervisors for it, or remove `system` from the hypervisor in the site",
    ),
    ...faultsOfPlatforms(output, model),
    ...faultsOfK0s(machines, model),
  ];
}

/** The fault for wanted systems that the output lacks, if there are any. */
function missing(
  kind: string,
  all: Record<string, unknown>,
  wanted: { name: string }[],
  remedy: string,
): string[] {
  const absent = wanted.map(({ name }) => name).filter((name) => !Object.hasOwn(all, name));
  if (absent.length === 0) return [];
  const has = Object.keys(all).join(", ") || "none";
  return [`${FLAKE_OUTPUT}.${kind} has no ${absent.join(", ")}; it has ${has}; ${remedy}`];
}

/** Finds VMs of another platform than their hypervisor, if the flake builds both. */
function faultsOfPlatforms({ machines, hypervisors }: FlakeOutput, { vms }: SiteModel): string[] {
  return vms.flatMap(({ name, hypervisor }): string[] => {
    const guest = machines[name]?.system;
    const host = hypervisors[hypervisor]?.system;
    if (guest === undefined || host === undefined || guest === host) return [];
    const what = `${name} is built for ${guest}, but its hypervisor ${hypervisor} is ${host}`;
    return [`${what}; set nixpkgs.hostPlatform = "${host}" in a module of ${name}`];
  });
}

/** Finds members without the site's version of k0s, on which the steps of a cluster depend. */
function faultsOfK0s(machines: FlakeOutput["machines"], { cluster, vms }: SiteModel): string[] {
  if (cluster === undefined) return [];
  return vms.flatMap(({ name, role }): string[] => {
    const machine = machines[name];
    if (role === undefined || machine === undefined) return [];
    const version = machine.k0s?.version;
    if (version === undefined) {
      const what = `${name} has a role, but ${FLAKE_OUTPUT} has no k0s for it`;
      return [`${what}; add ${name}.k0s, as mkSite does`];
    }
    if (version.startsWith(`${cluster.k0sVersion}.`)) return [];
    const what = `${name} has k0s ${version}, but cluster.k0sVersion is ${cluster.k0sVersion}`;
    return [`${what}; change the k0s of the flake or cluster.k0sVersion`];
  });
}
