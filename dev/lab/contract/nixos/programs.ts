/** Each PATH has the programs of the scripts that run with it. */
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { assembleScript } from "../../../../src/clients/ssh/script";
import { listScriptFiles } from "../../../../src/base/packageFiles";
import { holds, same, type Report } from "../report";
import { programsCalled } from "./commands";
import type { Guest, System } from "./facts";
import { pathOf } from "./unitFile";

/** By directory/name, without `.sh`. */
const TEXTS = new Map(
  listScriptFiles().map((file) => [
    file.replace(/^.*\/scripts\/|\.sh$/g, ""),
    readFileSync(file, "utf8"),
  ]),
);
const ALL = [...TEXTS.keys()];
const textOf = (path: string): string => TEXTS.get(path) ?? "";
const EVERY_TEXT = ALL.map(textOf).join("\n");

/** NixOS gives a service only coreutils, findutils, grep, sed and systemd. */
const BEYOND_A_SERVICE = ["awk", "flock", "ip", "nc", "nix"];

/** Scripts call these only where they exist. */
const OPTIONAL = [
  "zpool (machines/pci-devices.sh)",
  "iptables-save (hosts/probe-firewall.sh)",
  "nft (hosts/probe-firewall.sh)",
  "restic (guests/k0s-upload.sh)",
];

export function scriptsOfHypervisor({ units }: System): string[] {
  const hasNetworks = "microvm-networks.service" in units;
  const isOfNetworks = (path: string): boolean => /\/(host-networks|network-rules)$/.test(path);
  return ALL.filter(
    (path) => !/^(guests|pods)\//.test(path) && (hasNetworks || !isOfNetworks(path)),
  );
}

export function scriptsOfGuest({ site }: Guest): string[] {
  const runsThere = (path: string): boolean => {
    if (/^guests\/k0s-(archive|backup)/.test(path)) return /controller/.test(site.role ?? "");
    if (/^guests\/backup-/.test(path)) return site.cluster?.pvcBackups === true;
    if (/^guests\/k0s/.test(path)) return site.role !== undefined;
    if (path === "guests/guest-grow") return site.volumes.some(({ fsType }) => fsType !== "none");
    return /^(guests|shared)\//.test(path);
  };
  return ALL.filter(runsThere);
}

/** The programs that these scripts call, with the scripts that they need. */
export const programsOfScripts = (names: readonly string[]): string[] =>
  programsCalled(assembleScript(...names), EVERY_TEXT);

export async function checkPrograms(
  report: Report,
  title: string,
  system: System,
  scripts: readonly string[],
): Promise<void> {
  await report.check(`${title}: the system has the programs of the provider's scripts`, () => {
    const missing = scripts.flatMap((path) =>
      programsCalled(textOf(path), EVERY_TEXT)
        .filter((program) => !system.programs.has(program))
        .map((program) => `${program} (${path}.sh)`)
        .filter((call) => !OPTIONAL.includes(call)),
    );
    same(missing, [], "programs that the system or packages.ts lacks");
  });

  for (const [name, { text }] of Object.entries(system.units)) {
    const path = new Set(pathOf(text).flatMap(system.programsIn));
    for (const one of scriptsIn(text)) {
      await report.check(`${title}: ${one} finds its programs in ${name}`, () => {
        const whole = assembleScript(one);
        const extendsPath = /^PATH=.*\/run\/current-system\/sw\/bin/m.test(whole);
        const isFound = (program: string): boolean =>
          path.has(program) || (extendsPath && system.programs.has(program));
        const missing = programsCalled(whole, EVERY_TEXT).filter((program) => !isFound(program));
        same(missing, [], "programs that are not on its PATH");
      });
    }
    if (name !== "microvm@.service") continue;
    await report.check(`${title}: ${name} has only the PATH of a NixOS service`, () => {
      holds(path.has("sleep") && path.has("systemctl"), "coreutils and systemd on its PATH");
      const further = BEYOND_A_SERVICE.filter((program) => path.has(program));
      same(further, [], "further programs");
    });
  }
}

/** The names of the provider's scripts that a unit runs. */
function scriptsIn(unit: string): string[] {
  const files = [...unit.matchAll(/^Exec\w+=[-+]*\/bin\/sh (\/\S+)/gm)].map(
    ([, file = ""]) => file,
  );
  return files.map((file) =>
    file === "/etc/k0s/condition" ? "k0s-condition" : basename(file).replace(/^\w{32}-/, ""),
  );
}
