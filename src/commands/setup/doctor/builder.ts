/** Checks that a machine without Linux, such as a Mac, has a way to build the systems. */
import { existsSync, readFileSync } from "node:fs";
import { z } from "zod";
import { isProgramMissing, outputOf } from "../../../base/process";
import { parseJson } from "../../../contract/json";
import type { SiteModel } from "../../../site/model";
import { errorText } from "../../terminal/errors";
import { localFinding } from "../../terminal/programs";
import type { DoctorFinding } from "../../terminal/programs";

const settings = z.object({
  system: z.object({ value: z.string() }),
  "extra-platforms": z.object({ value: z.array(z.string()) }),
  builders: z.object({ value: z.string() }),
  /** Of Determinate Nix. Its form differs between versions. */
  "external-builders": z.object({ value: z.unknown() }).optional(),
});

type Settings = z.infer<typeof settings>;

/** The part of the flake's output that has the platform of each system. */
type Platforms = Record<
  "machines" | "hypervisors",
  Record<string, { system?: string | undefined }>
>;

/**
 * Reports each platform of the site for which Nix has no builder. `evaluate` is slow, so it is
 * called only on a machine without Linux that has a builder.
 */
export async function checkLinuxBuilder(
  model: SiteModel,
  evaluate: () => Promise<Platforms>,
): Promise<DoctorFinding[]> {
  const hosts = model.hypervisors
    .filter(({ build, forget }) => build !== "host" && !forget)
    .map(({ name }) => name);
  if (hosts.length === 0) return [];
  try {
    const nix = await readSettings();
    if (nix.system.value.endsWith("-linux")) return [];
    const offered = linuxPlatforms(nix);
    if (offered.length === 0) return [noBuilder(nix, "Linux", hosts)];
    const built = await evaluate();
    const needs = (host: string): string[] => platformsOn(host, model, built);
    return [...new Set(hosts.flatMap(needs))]
      .filter((platform) => !offered.includes(platform))
      .map((platform) =>
        noBuilder(
          nix,
          platform,
          hosts.filter((host) => needs(host).includes(platform)),
        ),
      );
  } catch (error) {
    // Another finding names a missing Nix.
    if (isProgramMissing(error)) return [];
    const remedy = `Correct that error, or set build: host for ${hosts.join(", ")} in the site.`;
    return [localFinding(`cannot check Nix's builder for Linux: ${errorText(error)}`, remedy)];
  }
}

const noBuilder = (nix: Settings, system: string, hosts: readonly string[]): DoctorFinding =>
  localFinding(
    `Nix on ${nix.system.value} has no builder for ${system}`,
    `Set build: host for ${hosts.join(", ")} in the site, or add a machine with ${system} to ` +
      "the builders of Nix.",
  );

async function readSettings(): Promise<Settings> {
  const args = ["--extra-experimental-features", "nix-command", "config", "show", "--json"];
  const found = settings.safeParse(parseJson(await outputOf("nix", args, { timeoutMs: 30_000 })));
  if (!found.success) throw new Error("`nix config show --json` did not print the settings");
  return found.data;
}

/** The second field of a builder has its platforms. Its name can be anything. */
function linuxPlatforms(nix: Settings): string[] {
  const lists = [
    ...nix["extra-platforms"].value,
    ...buildersIn(nix.builders.value).map((entry) => entry.trim().split(/\s+/)[1] ?? ""),
    JSON.stringify(nix["external-builders"]?.value ?? ""),
  ];
  return lists.join(" ").match(/\w+-linux\b/g) ?? [];
}

/** A flake that does not use mkSite may state none. */
function platformsOn(host: string, { vms }: SiteModel, built: Platforms): string[] {
  const machines = vms.filter((vm) => vm.hypervisor === host).map((vm) => built.machines[vm.name]);
  return [built.hypervisors[host], ...machines].flatMap((one) => one?.system ?? []);
}

/** The entries of the setting `builders`. `@FILE` stands for the lines of that file. */
function buildersIn(setting: string): string[] {
  return setting
    .split(/[;\n]/)
    .map((entry) => entry.trim())
    .flatMap((entry) => {
      const file = entry.slice(1).trim();
      const isFile = entry.startsWith("@") && existsSync(file);
      return isFile ? readFileSync(file, "utf8").split("\n") : [entry];
    })
    .map((line) => line.replace(/#.*/, ""));
}
