/** The site.json that repositories of earlier templates have beside their flake. */
import { join } from "node:path";
import { z } from "zod";
import { readJson } from "../../base/files";
import { shownPath } from "../../base/project";
import { decodeFlakePath } from "../../site/flakePath";
import type { SiteModel } from "../../site/model";

const schema = z.object({ hypervisors: z.record(z.string(), z.record(z.string(), z.unknown())) });
const KEYS = ["nic", "bridge", "hostIp"] as const;

/** A warning for each hypervisor that `nixos-rebuild` would give other values than the site has. */
export function staleSiteJsonWarnings({ flake, hypervisors }: SiteModel): string[] {
  const directory = directoryOf(flake);
  if (directory === undefined) return [];
  const file = join(directory, "site", "site.json");
  // Nix builds nothing from a file that is missing or broken.
  const stored = new Map(Object.entries(schema.safeParse(readJson(file)).data?.hypervisors ?? {}));
  return hypervisors.flatMap((host) => {
    const values = stored.get(host.name);
    const stale = KEYS.filter(
      (key) => values !== undefined && (values[key] ?? host[key]) !== host[key],
    );
    if (stale.length === 0) return [];
    const list = stale.map((key) => `${key} ${JSON.stringify(values?.[key])}, not ${host[key]}`);
    return (
      `${shownPath(file)}: ${host.name} has ${list.join(", and ")}, so a switch by hand may cut ` +
      'it off; replace the content with {"version": 1, "machines": {}, "hypervisors": {}}, and ' +
      "give Nix `--override-input site path:.site/.validate`"
    );
  });
}

/** Undefined if the flake is not on this machine. */
function directoryOf(flake: string): string | undefined {
  const [, scheme, path, query] =
    /^(path:|git\+file:(?:\/\/)?)?(\/[^?#]*)(\?[^#]*)?/.exec(flake) ?? [];
  if (path === undefined) return undefined;
  const below = new URLSearchParams(query).get("dir") ?? "";
  return join(scheme === undefined ? path : decodeFlakePath(path), below);
}
