/** Facts from the lab: its flake, the files of its hosts, and their Debian root. No lab runs. */
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { outputDerivations } from "../../../../src/evaluation/output";
import { run } from "../../../support/command";
import { debianRoot } from "../../install/debian";
import { labSource } from "../../paths";
import { entry, outputOf, type Source, type System, type Unit } from "./facts";
import { writeSite } from "./sites";

const FLAKE = join(labSource, "flake");
const NIX_SETTINGS = join(FLAKE, "etc", "nix");
const HOST_FILES = join(labSource, "host", "files");
const SYSTEM_PATH = ["usr/local/sbin", "usr/local/bin", "usr/sbin", "usr/bin", "sw/bin"];

export async function fromTheLab(): Promise<Source> {
  const debian = await debianRoot();
  const env = { ...process.env, NIX_CONF_DIR: NIX_SETTINGS };
  return async (site, scratch) => {
    writeSite(site, scratch);
    const override = ["--no-write-lock-file", "--override-input", "site", `path:${scratch}`];
    const evaluate = ["nix", "eval", "--json", ...override, `path:${FLAKE}#pulumiMicrovm`];
    const output = outputOf(await run(evaluate, { env }));
    await run(["nix-store", "--realise", ...outputDerivations(output)], { env });

    // lab/host/setup.sh copies the flake's etc to the hosts.
    const hypervisors = Object.entries(output.hypervisors).map(([name, { toplevel }]) =>
      systemOf(name, debian, [FLAKE, HOST_FILES, toplevel.outPath]),
    );
    const guests = Object.values(site.json.machines).map((machine) => {
      const built = entry(output.machines, machine.name);
      const system = systemOf(machine.name, debian, [built.toplevel.outPath]);
      return { ...system, site: machine, output: built, runner: built.runner.outPath };
    });
    return { output, hypervisors, guests };
  };
}

/** `layers`: directories whose files the machine has in addition to Debian's. */
function systemOf(name: string, debian: string, layers: readonly string[]): System {
  const filesIn = (directory: string, roots = layers): string[] =>
    roots
      .map((root) => join(root, directory))
      .filter((path) => existsSync(path))
      .flatMap((path) => readdirSync(path).map((file) => join(path, file)));
  const read = (file: string): string => readFileSync(file, "utf8");
  const programsIn = (directory: string): string[] =>
    filesIn(directory, directory.startsWith("/nix/store/") ? ["/"] : [debian, ...layers]).map(
      (file) => basename(file),
    );

  const entries = filesIn("etc/systemd/system");
  const unitOf = (file: string): [string, Unit] => {
    const wants = entries.filter(
      (one) => one.endsWith(".wants") && readdirSync(one).includes(basename(file)),
    );
    const wantedBy = wants.map((one) => basename(one, ".wants"));
    return [basename(file), { text: read(file), wantedBy }];
  };
  const isOurs = (file: string): boolean =>
    /^(microvm|pulumi-microvm|k0s|pvc-backup).*\.service$/.test(basename(file));

  // sshd takes the first value of a keyword.
  const sshd = filesIn("etc/ssh/sshd_config.d")
    .flatMap((file) => [...read(file).matchAll(/^(\w+) (.*)$/gm)])
    .map(([, key = "", value = ""]): [string, string] => [key, value]);
  const nix = filesIn("etc/nix").map(read).join("\n");
  return {
    name,
    units: Object.fromEntries(entries.filter(isOurs).map(unitOf)),
    programs: new Set(SYSTEM_PATH.flatMap(programsIn)),
    programsIn,
    sshd: Object.fromEntries(sshd.reverse()),
    nixFeatures: /^experimental-features = (.*)$/m.exec(nix)?.[1]?.split(" ") ?? [],
    locale: /^LANG=(.*)$/m.exec(read(join(debian, "etc", "locale.conf")))?.[1] ?? "C",
  };
}
