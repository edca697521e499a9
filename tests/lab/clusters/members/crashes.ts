/**
 * Crash rows of members. The provider or the engine is killed, connections are cut, or the
 * hypervisor reboots, before a change that a member makes on its host, in its guest or through the
 * API. The next `up` converges. The unit tests of `k0sNode` and tests/scripts/k0sGuest.test.ts
 * continue from the interrupted steps without a lab, so a soak run draws one row of each passage.
 */
import { isDeepStrictEqual } from "node:util";
import { sample } from "../../../sample";
import { SELECTION, soakTest } from "../../../selection";
import { ApiGate } from "../../apiGate";
import {
  caFingerprint,
  expectMembers,
  expectNoTokens,
  foundings,
  hypervisorOf,
  kubectl,
} from "../../cluster";
import { ENGINE, Gate, NEVER, PROVIDER, cutLinks, gone, signal, startUp } from "../../kill";
import {
  answers,
  cancel,
  destroy,
  expectNoChanges,
  on,
  reboot,
  removeClusterBackups,
  state,
  up,
} from "../../lab";
import type { Started } from "../../lab";
import { SiteCopy } from "../../site";

export const site = new SiteCopy();

/** What happens to a run that waits at the gate. */
interface Cut {
  title: string;
  act: (running: Started, host: string) => Promise<unknown>;
  /** What happens to the run. After a reboot it may go on with another controller. */
  then: "ends" | "goes on" | "either";
  /** A reboot removes the gates of the hypervisor and its guests. */
  removesGates?: true;
}

const killed = (title: string, text: string): Cut => ({
  title,
  act: (running) => gone(signal(running, text, "SIGKILL")),
  then: "ends",
});

const CUTS: Cut[] = [
  killed("the provider is killed", PROVIDER),
  killed("the engine is killed", ENGINE),
  { title: "the links are cut", act: (_, host) => cutLinks(host), then: "goes on" },
  {
    title: "the hypervisor is rebooted",
    act: (_, host) => reboot(host).then(() => answers(host)),
    then: "either",
    removesGates: true,
  },
];

/** A change: a line of the journal of a machine, or a request to the API. */
interface Step {
  at: string;
  text: string;
}
export const API = "the API";

/** What a member goes through. Its VM is on `host`. Each passage has the controller c1. */
export interface Passage {
  title: string;
  host: string;
  from: Record<string, unknown>;
  to: Record<string, unknown>;
  controllers: string[];
  workers: string[];
  /** In their order. */
  steps: Step[];
  /** It begins without a cluster, and with nothing that is left of an earlier one. */
  founds?: true;
  /** The member that joins. It has the data of an earlier membership. */
  rejoins?: string;
  /** Pods run that are evicted. */
  drains?: true;
}

export const joining = (guest: string): Step[] => [
  { at: guest, text: "switching from" },
  { at: guest, text: "setting the state of k0s aside" },
  { at: guest, text: "joining the cluster" },
  { at: guest, text: "recording the cluster" },
  { at: guest, text: "replacing the join token" },
  { at: "c1", text: "invalidating the join token" },
];
export const switched = (guest: string): Step => ({ at: guest, text: "switching from" });

/** The requests wait on the hypervisor that does not reboot. */
function gateOf({ host }: Passage, { at }: Step): Gate {
  return at === API ? new ApiGate(host === "hv1" ? "hv2" : "hv1", "c1") : new Gate(at);
}

const WEB = JSON.stringify({
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "web" },
  spec: {
    selector: { matchLabels: { app: "web" } },
    template: {
      metadata: { labels: { app: "web" } },
      spec: { containers: [{ name: "web", image: "web" }] },
    },
  },
});

const hasData = async (guest: string): Promise<boolean> =>
  (await on(guest, "ls /var/lib/k0s/pulumi-microvm/cluster.json 2>/dev/null || true")) !== "";

/** The site of the last passage that has ended right. The next one may begin there. */
let converged: Passage["to"] | undefined;

/** Converges to the start of a passage. Returns the CA of its cluster, if there is one. */
async function begin(passage: Passage): Promise<string | undefined> {
  const { from, to, founds, rejoins, drains, controllers } = passage;
  await cancel();
  if (founds) await destroy().then(removeClusterBackups);
  const isThere = isDeepStrictEqual(converged, from);
  converged = undefined;
  if (!isThere) await site.set(from).then(() => up());
  if (founds) {
    // The journal counts foundings also after a reboot.
    await on("c1", "mkdir -p /var/log/journal; journalctl --flush");
    return undefined;
  }
  if (rejoins !== undefined && !(await hasData(rejoins))) {
    for (const changes of [to, from]) await site.set(changes).then(() => up());
  }
  if (drains) {
    await on("c1", `k0s kubectl apply -f - <<'END'\n${WEB}\nEND`);
    await kubectl("c1", "wait --for=condition=Available deployment/web --timeout=60s");
  }
  // Each membership that has ended leaves its data there, and the disk is small.
  if (controllers.includes("c3")) await on("c2", "rm -rf /var/lib/k0s/left-*");
  return caFingerprint("c1");
}

/** Stops a run before one change, and converges what it left. */
async function cutAt(passage: Passage, step: Step, cut: Cut): Promise<void> {
  const before = await begin(passage);
  const gate = gateOf(passage, step);
  await gate.install();
  await gate.stopAt(1, step.text);
  await site.set(passage.to);
  const running = startUp();
  const reached = await gate.reached(running);
  if (!reached) throw new Error(`the run did not reach its step:\n${(await running.ended).text}`);
  await cut.act(running, passage.host);
  if (cut.then === "ends") expect((await running.ended).code).not.toBe(0);
  const isGone = cut.removesGates && hypervisorOf(gate.host) === passage.host;
  if (!isGone) await gate.open();
  const { code, text } = await running.ended;
  if (cut.then === "goes on" && code !== 0) throw new Error(`the run did not go on: ${text}`);
  await cancel();
  await up();
  if (gate instanceof ApiGate) await gate.remove();
  await expectRight(passage, before);
}

/** etcd, the API's objects and the site agree, and the cluster is the one from before. */
async function expectRight(passage: Passage, before: string | undefined): Promise<void> {
  const { controllers, workers, founds } = passage;
  const ca = String((await state()).get("K0sCluster cluster")?.outputs?.["caFingerprint"]);
  if (before !== undefined) expect(ca).toBe(before);
  for (const by of controllers) await expectMembers(by, { controllers, workers, ca });
  const counts = await Promise.all(controllers.map(foundings));
  const total = counts.reduce((sum, count) => sum + count, 0);
  // The journal of a founder that has rebooted since is lost, except in the passage itself.
  if (founds) expect(total).toBe(1);
  else expect(total).toBeLessThanOrEqual(1);
  await expectNoTokens("c1");
  await expectNoChanges();
  converged = passage.to;
}

const rowsOf = (passage: Passage) =>
  passage.steps.flatMap((step) =>
    CUTS.map((cut) => ({ passage, step, cut, title: titleOf(passage, step, cut) })),
  );
const titleOf = ({ title }: Passage, { at, text }: Step, cut: Cut): string =>
  `${title}: ${cut.title} at "${text}" (${at})`;

/** The machines whose every change in an undisturbed run is one of the steps. */
function countedAt({ to, steps }: Passage): string[] {
  const isKept = (at: string): boolean => !Object.keys(to).some((key) => key === `vms.${at}`);
  return [...new Set(steps.map(({ at }) => at))].filter((at) => at === API || isKept(at));
}

/** So that a step which is added to the product is added to its table. */
async function expectEveryStep(passage: Passage): Promise<void> {
  const before = await begin(passage);
  const counted = countedAt(passage).filter((at) => at !== "hv1");
  const gates = counted.map((at): [string, Gate] => [at, gateOf(passage, { at, text: "" })]);
  for (const [, gate] of gates) {
    await gate.install();
    await gate.stopAt(NEVER);
  }
  await site.set(passage.to);
  await up();
  // The scheduler decides whether CoreDNS runs on the node.
  const isStep = (line: string): boolean => !line.includes("pods/eviction coredns-");
  const seen = await Promise.all(
    gates.map(async ([at, gate]) => [at, (await gate.passed()).filter(isStep)]),
  );
  for (const [, gate] of gates) await gate.open();
  const linesAt = (machine: string): unknown[] =>
    passage.steps
      .filter(({ at }) => at === machine)
      .map(({ text }): unknown => expect.stringContaining(text));
  expect(seen).toEqual(counted.map((at) => [at, linesAt(at)]));
  await expectRight(passage, before);
}

/** The tests of these passages. One that begins where the previous one ends saves an `up`. */
export function crashRows(passages: Passage[]): void {
  soakTest.each(passages)(
    `the table has every step of an undisturbed run: $title (${SELECTION})`,
    expectEveryStep,
  );
  const rows = passages.flatMap((passage) => sample(passage.title, rowsOf(passage), 1));
  soakTest.each(rows)(`$title (${SELECTION})`, ({ passage, step, cut }) =>
    cutAt(passage, step, cut),
  );
}
