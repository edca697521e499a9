/** Sweeps the guards of a join, a leave and a drain: tests/sweep/sweep.ts. */
import { members } from "../../remedies/cluster/site";
import type { Site } from "../../remedies/cluster/site";
import { SOAK, soakTest } from "../../selection";
import { addApp, addBarePod, addTightBudget } from "../../sweep/apps";
import { FACTS_BESIDE_THE_API, OF_A_RESTART } from "../../sweep/harmless";
import { SweptSite } from "../../sweep/site";
import type { Harmless } from "../../sweep/sweep";

const WORKERS = members("kc1", "kw1", "kw2");
const CONTROLLERS = members("kc1", "kc2", "kc3");

interface Step {
  from: Site;
  to: Site;
  /** Whether the step has begun. */
  hasBegun: (site: SweptSite) => boolean;
}

const STEPS = {
  "a worker joins": {
    from: members("kc1", "kw1"),
    to: WORKERS,
    hasBegun: ({ machines }) => machines.api.nodes.has("kw2"),
  },
  "a worker leaves": {
    from: WORKERS,
    to: members("kc1", "kw1"),
    hasBegun: (site) => !site.machines.api.nodes.has("kw2") || site.objects.evicted.length > 0,
  },
  "a worker is drained": {
    from: WORKERS,
    to: { ...WORKERS, "vms.kw2.restart": "1" },
    hasBegun: (site) => site.objects.evicted.length > 0,
  },
  "a controller joins": {
    from: members("kc1", "kc2"),
    to: CONTROLLERS,
    hasBegun: ({ machines }) => machines.api.etcd.has("kc3"),
  },
  "a controller leaves": {
    from: CONTROLLERS,
    to: members("kc1", "kc2"),
    hasBegun: ({ machines }) => !machines.api.etcd.has("kc3"),
  },
} satisfies Record<string, Step>;

const FAULTS = {
  "no fault": () => undefined,
  "an alarm": ({ machines }) => machines.alarms.add("NOSPACE"),
  "a bare pod": ({ objects }) => addBarePod(objects, "kw2"),
  "a tight budget": ({ objects }) => addTightBudget(objects, "web"),
  "a dead controller": ({ machines }) => (machines.vm("kc2").isBroken = true),
} satisfies Record<string, (site: SweptSite) => unknown>;

const HARMLESS: Harmless[] = [
  FACTS_BESIDE_THE_API,
  ...OF_A_RESTART,
  { read: /^the fact disk$/, because: "no guard needs it" },
  { read: /^the fact api$/, because: "the preview says so, and each step asks the API itself" },
  { read: /^(probe|k0s-identity-read) on kc[12]$/, because: "another controller answers" },
];

/** The third part is the refusal. */
type Row = [keyof typeof STEPS, keyof typeof FAULTS, string];

async function sweepStep(...[step, fault, refusal]: Row): Promise<void> {
  const { from, to, hasBegun } = STEPS[step];
  const site = await SweptSite.of(from);
  if ("vms.kw2" in from) addApp(site.objects, "web", "kw2");
  FAULTS[fault](site);
  const { whole, violations } = await site.sweep(async () => {
    const { gains, text } = await site.up(to, SOAK || refusal !== "");
    return { gains: hasBegun(site) ? [...gains, step] : gains, text };
  }, HARMLESS);
  expect(whole.text).toContain(refusal);
  expect(whole.gains).toEqual(refusal === "" ? ["success", step] : []);
  expect(violations).toEqual([]);
}

// ending.test.ts has the drain on a healthy site, and the quorum before a restart.
test.each<Row>([
  ["a worker joins", "no fault", ""],
  ["a worker joins", "an alarm", "has the alarm NOSPACE"],
  ["a worker leaves", "no fault", ""],
  ["a worker leaves", "an alarm", "has the alarm NOSPACE"],
  ["a worker leaves", "a bare pod", "shop/bare"],
  ["a worker is drained", "an alarm", "has the alarm NOSPACE"],
])("%s, with %s", sweepStep);

soakTest.each<Row>([
  ["a worker is drained", "no fault", ""],
  ["a worker is drained", "a tight budget", "shop/web"],
  ["a controller joins", "an alarm", "has the alarm NOSPACE"],
  ["a controller leaves", "no fault", ""],
  ["a controller leaves", "a dead controller", "kc2"],
])("%s, with %s", sweepStep);
