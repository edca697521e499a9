/** What the checks know about a site. real.ts and lab.ts are the two sources. */
import {
  parseFlakeOutput,
  type FlakeOutput,
  type Machine,
} from "../../../../src/evaluation/output";
import type { Site, SiteMachine } from "./sites";

export interface Unit {
  text: string;
  wantedBy: string[];
}

export interface System {
  name: string;
  /** The services of microvm.nix, of k0s and of our modules, by file name. */
  units: Record<string, Unit>;
  /** The programs that the provider's scripts find after lib.sh has extended their PATH. */
  programs: ReadonlySet<string>;
  /** The programs in one directory of a unit's PATH. */
  programsIn: (directory: string) => readonly string[];
  sshd: Record<string, string>;
  nixFeatures: string[];
  /** LANG of units and logins. */
  locale: string;
  /** Results of NixOS's module system. The lab has none. */
  modules?: {
    loweredSysctls: string[];
    unfaithfulOptions: string[];
    activation: string;
    xfsAtBoot: string[];
  };
}

export interface Guest extends System {
  site: SiteMachine;
  output: Machine;
  /** A directory with the files of its runner. */
  runner: string;
}

export interface Facts {
  output: FlakeOutput;
  hypervisors: System[];
  guests: Guest[];
}

/** `scratch` is an empty directory that lasts as long as the facts are used. */
export type Source = (site: Site, scratch: string) => Promise<Facts>;

/** Reads the output `pulumiMicrovm` as the program does. */
export function outputOf(json: string): FlakeOutput {
  const output = parseFlakeOutput(JSON.parse(json));
  if ("fault" in output) throw new Error(output.fault);
  return output;
}

export function entry<T>(all: Readonly<Record<string, T>>, name: string): T {
  const found = all[name];
  if (found === undefined) throw new Error(`there is no ${name}`);
  return found;
}
