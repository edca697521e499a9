/**
 * What the provider and the lab assume about NixOS, microvm.nix and k0s-nix. The same checks run
 * with the real inputs and against the lab. If they differ, the lab is wrong. The real inputs are
 * only evaluated, so they need no network and no build.
 *
 * The checks accept these differences of the lab:
 * - microvm@ runs as root with Delegate=yes, and does not register VMs with systemd-machined.
 * - A VM that is a container has no VMM, no balloon and no tap.
 * - The system's PATH has all programs of the Debian root.
 *
 * The oldest inputs that pass are microvm.nix b9206e2 (2025-09), because older ones lack
 * `shares.*.readOnly`, and k0s-nix 9b9e57b (2026-08-22), because older ones have other units.
 */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { ensureSystemPackages } from "../../install/prerequisites";
import type { RunRecord } from "../record";
import type { Report } from "../report";
import type { Facts } from "./facts";
import { checkHostUnits } from "./hostUnits";
import { checkInit } from "./init";
import { checkKeptHosts, checkPlainHost } from "./kept";
import { fromTheLab } from "./lab";
import { checkOtherJobs } from "./otherJobs";
import { checkPrograms, scriptsOfGuest, scriptsOfHypervisor } from "./programs";
import { fromRealInputs, type Inputs } from "./real";
import { checkRunner } from "./runner";
import { checkEdits, checkGuest, checkHypervisor, checkWarnings } from "./settings";
import { checkSharedPkgs } from "./shared";
import { editedTemplate, guides, oneOfEachShape, setups, template, variants } from "./sites";
import type { Site } from "./sites";
import { checkTools } from "./tools";

export interface NixosOptions {
  /** Default: the lab. */
  inputs?: Inputs;
}

export async function nixosSuite(
  report: Report,
  record: RunRecord,
  { inputs }: NixosOptions,
): Promise<void> {
  await ensureSystemPackages();
  const source = inputs === undefined ? await fromTheLab() : fromRealInputs(inputs);
  /** Undefined if the evaluation has failed. The other sites are still checked. */
  const factsOf = async (site: Site): Promise<Facts | undefined> => {
    let facts: Facts | undefined;
    await report.check(`${site.title} evaluates to the documented output`, async () => {
      facts = await source(site, mkdtempSync(join(record.directory, "site-")));
    });
    return facts;
  };
  const check = async (site: Site): Promise<Facts | undefined> => {
    const facts = await factsOf(site);
    if (facts !== undefined) await checkSite(report, site.title, facts);
    return facts;
  };

  const was = await check(template());
  const is = await factsOf(editedTemplate());
  if (was !== undefined && is !== undefined) await checkEdits(report, was, is);
  for (const site of [...guides(), variants()]) await check(site);
  if (inputs === undefined) return;
  for (const site of setups()) await check(oneOfEachShape(site));
  await checkTools(report, inputs);
  await checkPlainHost(report, inputs);
  await checkKeptHosts(report, inputs);
  await checkOtherJobs(report, inputs);
  await checkSharedPkgs(report, mkdtempSync(join(record.directory, "shared-")), inputs);
  await checkInit(report, mkdtempSync(join(record.directory, "init-")), inputs);
}

async function checkSite(report: Report, site: string, facts: Facts): Promise<void> {
  await checkWarnings(report, site, facts);
  for (const host of facts.hypervisors) {
    const title = `${site}, ${host.name}`;
    await checkHostUnits(report, title, host);
    await checkPrograms(report, title, host, scriptsOfHypervisor(host));
    await checkHypervisor(report, title, host);
  }
  for (const guest of facts.guests) {
    const title = `${site}, ${guest.name}`;
    await checkRunner(report, title, guest);
    await checkPrograms(report, title, guest, scriptsOfGuest(guest));
    await checkGuest(report, title, guest);
  }
}
