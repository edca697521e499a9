/**
 * Upgrades of k0s, each by one minor version: controllers in turn, then workers. The provider is
 * killed, links are cut, or the power fails between any two steps of the same upgrade.
 * The lab has one build of Kubernetes, which reports the version that its
 * closure names, so there is always another upgrade.
 */
import { sample } from "../../../sample";
import { SELECTION, soakTest } from "../../../selection";
import { AGE_KEY } from "../../../unit/site/cluster/cases";
import { ApiGate } from "../../apiGate";
import { awaitNodes, keptBackups, kubectl, versions } from "../../cluster";
import { Gate, PROVIDER, cutLinks, gone, killOperator, signal, startUp } from "../../kill";
import { cancel, expectNoChanges, reboot, until, up } from "../../lab";
import type { Started } from "../../lab";
import { CONTROLLERS, WORKERS as ALL_WORKERS, begin, expectCluster, siteOf } from "./members";

/** Two are enough. The others leave the cluster first. */
const WORKERS = ["w1", "w2"];
const OTHERS = ALL_WORKERS.filter((name) => !WORKERS.includes(name));
/** In the order of their turns. */
const MEMBERS = [...CONTROLLERS, ...WORKERS];
const ON_HV1 = ["c1", "c3", "w1"];

let minor = 36;

function want(to: number): Promise<void> {
  const changes = {
    "cluster.k0sVersion": `1.${to}`,
    "cluster.backup": { recipients: [AGE_KEY], keep: 1 },
    "cluster.maxUnavailable": 1,
  };
  return siteOf(changes, OTHERS);
}

/** All members have the version, no node is cordoned, and nothing is to do. */
async function expectUpgraded(): Promise<void> {
  await awaitNodes("c1", WORKERS);
  await expectCluster("c1", CONTROLLERS, WORKERS);
  expect(await versions(MEMBERS)).toEqual(MEMBERS.map(() => minor));
  const nodes = "get nodes -o jsonpath='{.items[*].status.nodeInfo.kubeletVersion}'";
  const reported = (await kubectl("c1", nodes)).split(" ").map((one) => one.split(".runs-")[0]);
  expect(reported).toEqual(WORKERS.map(() => `v1.${minor}.3+k0s`));
  expect(await kubectl("c1", "get nodes -o jsonpath='{.items[*].spec.unschedulable}'")).toBe("");
  await expectNoChanges();
}

/** A deployment whose pods are evicted. */
const WEB = "create deployment web --image=web --replicas=2";

/** A change: a line of the journal of a machine, or a request to the API. */
interface Step {
  /** Whose turn it is. Undefined: nobody's yet. */
  member?: string;
  at: string;
  text: string;
}
const API = "the API";
const STEPS: Step[] = [
  { at: "c1", text: "making a backup" },
  { member: "c1", at: "hv1", text: "installing" },
  { member: "c1", at: "c1", text: "switching from" },
  { member: "c2", at: "hv2", text: "switching c2 to" },
  { member: "c3", at: "c3", text: "switching from" },
  { member: "w1", at: API, text: "UPDATE nodes" },
  { member: "w1", at: API, text: "CREATE pods/eviction" },
  { member: "w1", at: "w1", text: "switching from" },
  { member: "w2", at: "hv2", text: "installing" },
];

/** What happens to a run that waits before a step. */
interface Cut {
  title: string;
  act: (running: Started) => Promise<unknown>;
  /** The run ends. Otherwise it goes on. */
  endsRun?: true;
  /** All its VMs go down at once. */
  endsHv1?: true;
}

const CUTS: Cut[] = [
  {
    title: "the provider is killed",
    act: (running) => gone(signal(running, PROVIDER, "SIGKILL")),
    endsRun: true,
  },
  { title: "the links are cut", act: () => cutLinks("hv1") },
  {
    title: "the power of the operator and of hv1 fails",
    act: async (running) => {
      await killOperator(running);
      await reboot("hv1", "--hard");
    },
    endsRun: true,
    endsHv1: true,
  },
];

/** A member whose turn did not come boots the version that it had. */
async function expectNoneEarly({ member }: Step): Promise<void> {
  await until("the VMs of hv1 run again", 120, () => versions(ON_HV1));
  const later = ON_HV1.filter((name) => MEMBERS.indexOf(name) > MEMBERS.indexOf(member ?? ""));
  expect(await versions(later)).toEqual(later.map(() => minor - 1));
}

/** The gate on hv2 also works while hv1 is down. */
const gateOf = ({ at }: Step): Gate => (at === API ? new ApiGate("hv2", "c2") : new Gate(at));

/** Opens the gate of a step when the next step's gate is in place: the run may go on at once. */
async function moved(gate: Gate, from: Step, { at, text }: Step): Promise<Gate> {
  if (at === from.at) {
    await gate.stopAt(1, text);
    return gate;
  }
  const next = gateOf({ at, text });
  await next.install();
  await next.stopAt(1, text);
  await gate.remove();
  return next;
}

/** Cuts an upgrade before each of the steps. */
async function cutBefore(steps: readonly Step[], cut: Cut): Promise<void> {
  const [first = { at: "", text: "" }] = steps;
  let before = first;
  let gate = gateOf(first);
  await gate.install();
  await gate.stopAt(1, first.text);
  let running = startUp();
  for (const step of steps) {
    if (step !== first) gate = await moved(gate, before, step);
    if (step !== first && cut.endsRun) running = startUp();
    if (!(await gate.reached(running))) {
      throw new Error(`no step "${step.text}" (${step.at}):\n${(await running.ended).text}`);
    }
    await cut.act(running);
    if (cut.endsHv1) await expectNoneEarly(step);
    if (cut.endsRun) await running.ended;
    if (cut.endsRun) await cancel();
    before = step;
  }
  await gate.remove();
  const { code, text } = await running.ended;
  if (!cut.endsRun && code !== 0) throw new Error(`the run did not go on: ${text}`);
}

/** The last tests of the cluster: k0s never goes back. */
export function upgrades(): void {
  beforeAll(async () => {
    await begin();
    await want(minor);
    await up();
    await kubectl("c1", WEB);
    await kubectl("c1", "wait --for=condition=Available deployment/web --timeout=60s");
  });

  soakTest.each(sample("an upgrade", CUTS, 1))(
    `an upgrade goes on when $title before a step (${SELECTION})`,
    async (cut) => {
      minor += 1;
      await want(minor);
      const earlier = await keptBackups();
      await cutBefore(STEPS, cut);
      await cancel();
      await up();
      await expectUpgraded();
      const kept = await keptBackups();
      expect(kept).toHaveLength(1);
      expect(earlier).not.toContain(kept[0]);
    },
    1_800_000,
  );
}
