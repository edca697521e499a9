/** Checks that a machine without Linux, such as a Mac, has a way to build the systems. */
import { existsSync, readFileSync } from "node:fs";
import { z } from "zod";
import { outputOf } from "../../contract/process";
import type { SiteModel } from "../../site/model";
import { parseJson } from "../json";
import { here } from "./finding";
import type { Finding } from "./finding";

const settings = z.object({
  system: z.object({ value: z.string() }),
  "extra-platforms": z.object({ value: z.array(z.string()) }),
  builders: z.object({ value: z.string() }),
  /** Of Determinate Nix. Its form differs between versions. */
  "external-builders": z.unknown().optional(),
});

export async function builderFindings({ hypervisors }: SiteModel): Promise<Finding[]> {
  const names = hypervisors.filter(({ build }) => build !== "host").map(({ name }) => name);
  if (names.length === 0) return [];
  const args = ["--extra-experimental-features", "nix-command", "config", "show", "--json"];
  // Another finding names a Nix that is missing or too old.
  const text = await outputOf("nix", args, { timeoutMs: 30_000 }).catch(() => "");
  const found = settings.safeParse(parseJson(text)).data;
  if (found === undefined) return [];
  const ways = [
    found.system.value,
    ...found["extra-platforms"].value,
    ...buildersIn(found.builders.value),
    JSON.stringify(found["external-builders"] ?? ""),
  ];
  if (ways.some((way) => way.includes("-linux"))) return [];
  return [
    here(
      `Nix on ${found.system.value} has no builder for Linux`,
      `Set build: host for ${names.join(", ")} in the site, or add a Linux machine to the ` +
        "builders of Nix.",
    ),
  ];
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
