/** Sweeps the ending of commands, through `restart` and the end of `recover`: tests/sweep. */
import { openSiteAndEnd } from "../../../src/commands/ending/ending";
import { restartCommand } from "../../../src/commands/machines/restart";
import {
  findDataStillMissing,
  selectLostPvcs,
} from "../../../src/recovery/commands/recover/pvcSteps";
import { describeRecoveryEnding } from "../../../src/recovery/commands/recover/result";
import { withSiteHosts } from "../../../src/commands/stack/siteHosts";
import { statusCommand } from "../../../src/commands/status/command";
import { parseProviderConfig } from "../../../src/base/parseConfig";
import { ONE, THREE } from "../../remedies/cluster/common";
import { members } from "../../remedies/cluster/site";
import { soakTest } from "../../selection";
import { addApp, addClaim } from "../../sweep/apps";
import { FACTS_BESIDE_THE_API, OF_A_RESTART } from "../../sweep/harmless";
import { SweptSite } from "../../sweep/site";
import type { Command } from "../../sweep/site";
import type { Harmless, Outcome } from "../../sweep/sweep";

const HARMLESS: Harmless[] = [FACTS_BESIDE_THE_API];

const listFaults = ({ text }: Outcome): string[] => text.match(/^fault .*/gm) ?? [];

describe("restart", () => {
  async function siteWithApp(): Promise<SweptSite> {
    const site = await SweptSite.of(members("kc1", "kw1", "kw2"));
    addApp(site.objects, "web", "kw2");
    addClaim(site.machines, "shop/data", "kw1");
    return site;
  }

  function sweepRestart(site: SweptSite, vm: string) {
    const restart: Command = (terminal, flags) =>
      restartCommand(terminal, [vm], { ...flags, yes: true });
    return site.sweep(async () => {
      const { gains, text } = await site.command(restart);
      return { gains: site.objects.evicted.length > 0 ? [...gains, "a drain"] : gains, text };
    }, [...HARMLESS, ...OF_A_RESTART]);
  }

  test("on a healthy site", async () => {
    const { whole, violations } = await sweepRestart(await siteWithApp(), "kw2");
    expect(whole.gains).toEqual(["green: kw2 runs again.", "exit code 0", "a drain"]);
    expect(violations).toEqual([]);
  });

  const FAULTS: [string, (machines: SweptSite["machines"]) => unknown][] = [
    ["a full disk", (machines) => (machines.disk("kw1").used = [97, 1])],
    ["an alarm of etcd", (machines) => machines.alarms.add("NOSPACE")],
    ["lost data", (machines) => machines.directories.clear()],
    ["a member that is down", (machines) => (machines.vm("kw1").isIdle = true)],
    ["a VM that is off", (machines) => (machines.vm("kw1").booted = undefined)],
  ];

  test.each(FAULTS)("ends with the faults of status: %s", async (_, damage) => {
    const site = await siteWithApp();
    const restart = await site.command((terminal, flags) => {
      // The restart has read the site before this happens.
      const note = (text: string) => text === "kw2: has started" && damage(site.machines);
      return restartCommand({ ...terminal, note }, ["kw2"], { ...flags, yes: true });
    });
    const status = await site.command((terminal, flags) =>
      statusCommand(terminal, { ...flags, json: false }),
    );
    expect(listFaults(status)).not.toEqual([]);
    expect(listFaults(restart)).toEqual(listFaults(status));
    expect(restart.text).toMatch(/^kw2 has restarted\. The site has /m);
  });

  soakTest("during which a PVC goes", async () => {
    const site = await siteWithApp();
    site.objects.onEviction = () => site.objects.remove("persistentvolumeclaims", "data");
    const { whole, violations } = await sweepRestart(site, "kw2");
    expect(whole.text).toContain("shop/data has no volume any more");
    expect(violations).toEqual([]);
  });

  soakTest("with a webhook that refuses the new pod", async () => {
    const site = await siteWithApp();
    site.objects.podRefusal = 'admission webhook "left.example.org" denied the request';
    const { whole, violations } = await sweepRestart(site, "kw2");
    expect(whole).toEqual({ gains: [], text: expect.stringContaining("left.example.org") });
    expect(violations).toEqual([]);
  });

  test("of a controller, while another is down", async () => {
    const site = await SweptSite.of(THREE);
    site.machines.vm("kc3").isIdle = true;
    const { whole, violations } = await sweepRestart(site, "kc1");
    expect(whole).toEqual({ gains: [], text: expect.stringContaining("kc1 cannot restart now") });
    expect(violations).toEqual([]);
  });
});

test("an unchanged site is read if its preview has taken no survey", async () => {
  const site = await SweptSite.of(ONE);
  site.machines.alarms.add("NOSPACE");
  const run = { faults: [], surveys: [], redact: (all: object[]) => all, isShown: () => false };
  const ending = { words: { good: "Deployed.", done: "Applied" }, before: "unchanged", run };
  const { text } = await site.command((terminal, flags) => openSiteAndEnd(terminal, flags, ending));
  expect(text).toMatch(/alarm NOSPACE[^]*Applied\. The site has /);
});

describe("the end of recover", () => {
  /** The last look at the data and the ending, after a plan that could not read the cluster. */
  const endOf =
    (site: SweptSite): Command =>
    async (terminal, flags) => {
      const facts = { cluster: { state: "not read" }, volumes: [], directories: [], stated: [] };
      const recovery = {
        terminal,
        flags,
        model: { cluster: {} },
        config: parseProviderConfig(site.operator.config.now),
        signal: new AbortController().signal,
        plan: { pvcs: [], facts, losses: {} },
        record: { owed: [] },
      };
      const lost = await withSiteHosts(recovery, (context) => selectLostPvcs(context, recovery));
      const { findings } = await findDataStillMissing(recovery, { ...lost, failures: new Map() });
      const outcome = { failures: findings, areAppsReady: true };
      const ending = describeRecoveryEnding("test", recovery.plan, outcome);
      return openSiteAndEnd(terminal, flags, ending);
    };

  test.each([
    ["has its data", "test is recovered."],
    ["has lost its data", "The data of shop/data is lost too."],
  ])("with a PVC that %s", async (state, says) => {
    const site = await SweptSite.of(ONE);
    addClaim(site.machines, "shop/data", "kw1");
    if (state === "has lost its data") site.machines.directories.clear();
    const { whole, violations } = await site.sweep(() => site.command(endOf(site)), HARMLESS);
    expect(whole.text).toContain(says);
    expect(violations).toEqual([]);
  });
});
