/**
 * Moves a VM to another host. Each host has a record of the move, and no VM starts on a host with
 * such a record. For kw1 from hv1 to hv2:
 *
 *   step                     record on hv1   record on hv2   kw1 is on
 *   hold                     leaving                         hv1
 *   prepare                  leaving         arriving        hv1
 *   stop, copy, install      leaving         arriving        hv1
 *   hand over                left            arriving        hv2
 *   accept                   left            arrived         hv2
 *   the first start          left                            hv2
 *
 * One write on the source decides the move. Before it, the next run copies again with a new id, or
 * deletes the copy. After it, the only way back is another move.
 */
import { randomUUID } from "node:crypto";
import { ProviderError, errorText, isUnanswered, isWaitTimeout } from "../../../base/errors";
import { makeOwnershipRecord } from "../../../base/ownership";
import { Wait, within } from "../../../base/wait";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { vmMoveRecord } from "../../../clients/host/vmPlace";
import type { VmMoveRecord, VmPlace } from "../../../clients/host/vmPlace";
import { VMS_DIRECTORY } from "../../../contract/names";
import type { Context } from "../../lifecycle/resource";
import { MAX_SLOT_WAIT_SECONDS, retryWhileLate } from "../shared/slots";
import { runVmStopScript } from "../vm/start";
import { bytesToMove, surveyForMove, volumesToMove } from "./cargo";
import { copyVmFiles } from "./copy";
import { isOnOtherHost } from "./place";
import type { VmDestination } from "./place";
import { refuseUnfinishedVolumes } from "./refusals";

/** A step can wait for a disk to write what other VMs have left in its cache. */
const STEP_SECONDS = 3600;

const SCRIPTS = {
  hold: "move-source",
  release: "move-source",
  "hand-over": "move-source",
  prepare: "move-target",
  install: "move-target",
  accept: "move-target",
  discard: "move-target",
} as const;

type MovedVm = VmDestination & { runner: string };

/**
 * Brings the VM to the host of the site, and returns the facts of that host. The caller installs
 * the runner, and starts it. `context.urn` must be that of the `MicroVm`. `requireAllowed` is
 * called right before the VM goes down.
 */
export async function moveVm(
  context: Context,
  wanted: MovedVm,
  found: VmPlace,
  requireAllowed?: () => Promise<void>,
): Promise<HostFacts> {
  const { pool, status } = context;
  const { name, host } = wanted;
  const continues = found.move?.phase === "leaving" && pool.nameOf(found.move.peer) === host;
  const source = continues ? found : await endBegunMove(context, name, found);
  if (!isOnOtherHost(source, wanted)) return source.facts;
  const work = async (): Promise<HostFacts> => {
    refuseUnfinishedVolumes(source, name);
    return transfer(context, wanted, source, requireAllowed).catch((error: unknown) => {
      throw withWaysOut(error, name, source.host);
    });
  };
  const wait = new Wait(name, within(context, MAX_SLOT_WAIT_SECONDS));
  return pool.moves.run(wait, work, { name, onQueue: status });
}

async function transfer(
  context: Context,
  wanted: MovedVm,
  found: VmPlace,
  requireAllowed: (() => Promise<void>) | undefined,
): Promise<HostFacts> {
  const { name, host, runner } = wanted;
  const id = randomUUID();
  const from = { host: found.host, machineId: found.facts.machineId };
  const step = stepRunner(context, name);
  const survey = await surveyForMove(context, found.host, name);

  const source = await step(found, "hold", { id, peer: host, phase: "leaving" });
  const volumes = volumesToMove(source.facts, name);
  const cargo = {
    runner,
    volumes: volumes.map(({ key, record }) => `${key}:${base64(record)}`).join(" "),
    record: source.facts.records.get(`vms/${name}`) ?? "",
    imported: survey.isImported ? "yes" : "no",
  };
  const arriving: VmMoveRecord = { id, peer: source.host, phase: "arriving" };
  const target = await step(await readPlace(context, host, name), "prepare", arriving, cargo);

  try {
    await runVmStopScript(context, { ...from, name }, "microvm-stop", {}, requireAllowed);
  } catch (error) {
    // The VM still runs, and the cluster may refuse the next attempt.
    if (isWaitTimeout(error)) await endBegunMove(context, name, source);
    throw error;
  }
  const paths = [`${VMS_DIRECTORY}/${name}/etc`, ...volumes.map(({ image }) => image)];
  const expectedBytes = bytesToMove(source, name, survey);
  await copyVmFiles(context, { name, id, from, to: wanted, paths, expectedBytes });
  await step(target, "install", arriving, cargo);

  return (await handOver(context, name, target, arriving)).facts;
}

async function handOver(
  context: Context,
  name: string,
  target: VmPlace,
  move: VmMoveRecord,
): Promise<VmPlace> {
  const step = stepRunner(context, name);
  const source = { ...(await readPlace(context, move.peer, name)), move };
  await step(source, "hand-over", { id: move.id, peer: target.host, phase: "left" });
  return step({ ...target, move }, "accept", { ...move, phase: "arrived" });
}

/** Leaves the VM where it is: finishes a move that is decided, and undoes one that is not. */
export async function endBegunMove(
  context: Context,
  name: string,
  place: VmPlace,
): Promise<VmPlace> {
  const { move, isFound } = place;
  if (isFound && move?.phase === "arriving") return handOver(context, name, place, move);
  if (!isFound || move?.phase !== "leaving") return place;
  const step = stepRunner(context, name);
  // With a new id, a late step of the interrupted run cannot hand the VM over any more.
  const held = await step(place, "hold", { ...move, id: randomUUID() });
  await discardCopy(context, name, move.peer);
  return step(held, "release");
}

/** A target that has died must not keep the VM down. Its copy can never start. */
async function discardCopy(context: Context, name: string, host: string): Promise<void> {
  const warn = (why: string): void =>
    context.log.warning(context.urn, `${host} keeps an unfinished copy of ${name}: ${why}`);
  const closed = context.pool.closed(host);
  if (closed !== undefined) {
    warn(`it is ${closed}`);
    return;
  }
  try {
    const target = await readPlace(context, host, name);
    if (target.move?.phase === "arriving") await stepRunner(context, name)(target, "discard");
  } catch (error) {
    if (context.signal.aborted) throw error;
    warn(isUnanswered(error) ? "it does not answer" : errorText(error));
  }
}

async function readPlace(context: Context, host: string, name: string): Promise<VmPlace> {
  const facts = await context.pool.get(host).read(context);
  return { host, facts, move: vmMoveRecord(facts, name), isFound: true };
}

/** Runs a step, if the host still has the record of `place`. `next`: its record afterwards. */
type StepRunner = (
  place: VmPlace,
  step: keyof typeof SCRIPTS,
  next?: VmMoveRecord,
  more?: Record<string, string>,
) => Promise<VmPlace>;

function stepRunner(context: Context, name: string): StepRunner {
  return async (place, step, next, more) => {
    const move = next === undefined ? "" : makeOwnershipRecord(context.urn, next);
    const operation = {
      script: SCRIPTS[step],
      machineId: place.facts.machineId,
      parameters: { ...more, name, step, move, id: place.move?.id ?? "" },
      seconds: STEP_SECONDS,
    };
    const host = context.pool.get(place.host);
    const facts = await retryWhileLate(context, () => host.operate(context, operation));
    return { ...place, facts, move: next };
  };
}

const base64 = (text: string): string => Buffer.from(text).toString("base64");

function withWaysOut(error: unknown, name: string, source: string): unknown {
  if (!(error instanceof ProviderError)) return error;
  const ways =
    `${name} cannot start until an up has ended its move. To finish it, run up again. To keep ` +
    `it on ${source}, first undo the edit.`;
  return new ProviderError(
    error.reason,
    error.what,
    [error.remedy ?? [], ways].flat().join("\n  "),
  );
}
