/**
 * Finds a controller that has the provider's client certificate, or one that can run k0s commands
 * for other members. Changes nothing.
 */
import { X509Certificate } from "node:crypto";
import { ProviderError, errorWithoutRemedy } from "../../base/errors";
import { LOST_CLUSTER_REMEDY } from "../../base/remedies";
import { isFuture } from "../host/facts/k0sFacts";
import type { Call } from "../host/operation";
import { isSlowToAnswer } from "../../base/silences";
import { within } from "../../base/wait";
import { noControllerError } from "../kube/failure";
import type { K0sGuestApi, K0sFacts } from "./k0sGuest";
import type { KubeCert } from "../kube/connection";

/**
 * The time limit for one controller. A connection to a guest that is down would take a minute to
 * fail.
 */
export const CONTROLLER_READ_SECONDS = 20;

export interface FoundApiIdentity {
  identity: KubeCert;
  /** The name of the controller that the identity was read from. */
  controllerName: string;
}

/** Why a controller is ignored. For example, its volume was restored from another cluster. */
export const OTHER_CLUSTER = "it has the data of another cluster";

export interface ClusterNameAndCa {
  name: string;
  /** The recorded fingerprint of the cluster's CA. Undefined if none is recorded yet. */
  caFingerprint: string | undefined;
}

/**
 * Asks one controller after the other, until one has a valid identity of this cluster. If one is
 * slow, all others are asked at once.
 */
export async function findApiIdentity(
  call: Call,
  { name: cluster, caFingerprint }: ClusterNameAndCa,
  controllers: readonly K0sGuestApi[],
): Promise<FoundApiIdentity> {
  const causes: string[] = [];
  const errors: unknown[] = [];
  let lacking = 0;
  let empty = 0;
  const read = async (guest: K0sGuestApi, index: number): Promise<FoundApiIdentity | undefined> => {
    try {
      const stored = await guest.readIdentity(within(call, CONTROLLER_READ_SECONDS));
      const { hasData, identity } = stored;
      const isOther = identity && !matchesClusterCa(caFingerprint, fingerprintOf(identity));
      if (identity !== undefined && !isOther && hasApiIdentity(stored)) {
        return { identity, controllerName: guest.name };
      }
      if (!hasData) empty += 1;
      if (hasData && !isOther) lacking += 1;
      causes[index] = `${guest.name}: ${isOther ? OTHER_CLUSTER : whyNone(stored)}`;
    } catch (error) {
      if (call.signal.aborted) throw error;
      causes[index] = errorWithoutRemedy(error);
      errors.push(error);
    }
    return undefined;
  };
  const found = await firstFound(controllers.map((guest, index) => () => read(guest, index)));
  if (found !== undefined) return found;
  if (lacking > 0) throw noIdentity(cluster, causes);
  const error = noControllerError(cluster, causes, errors);
  if (empty === 0 || empty < controllers.length) throw error;
  // k0s does not start without data, so its log has nothing.
  const remedy = `If the cluster is not created yet, run up. ${LOST_CLUSTER_REMEDY}`;
  throw new ProviderError(error.reason, error.what, remedy, error.place);
}

async function firstFound<T>([first, ...rest]: (() => Promise<T | undefined>)[]): Promise<
  T | undefined
> {
  if (first === undefined) return undefined;
  const asked = first();
  if (!(await isSlowToAnswer(asked))) return (await asked) ?? firstFound(rest);
  const all = [asked, ...rest.map((next) => next())];
  const last = Promise.all(all).then((results) => results.find((one) => one !== undefined));
  return Promise.race([last, ...all.map(async (one) => (await one) ?? last)]);
}

type Having = Pick<K0sFacts, "hasData" | "identity">;

/** Whether the controller has a valid identity. `K0sCluster` renews it before it expires. */
export function hasApiIdentity({ hasData, identity }: Having): boolean {
  if (!hasData || identity === undefined) return false;
  return !isFuture(identity.begins) && identity.expires.getTime() > Date.now();
}

/** Whether a controller has the recorded CA. Any CA matches as long as none is recorded. */
export function matchesClusterCa(recorded: string | undefined, found: string | undefined): boolean {
  return recorded === undefined || found === recorded;
}

const fingerprintOf = ({ ca }: Pick<KubeCert, "ca">): string =>
  new X509Certificate(ca).fingerprint256;

/** Throws if the identity belongs to another cluster than the recorded one. */
export function requireCa(cluster: string, identity: Pick<KubeCert, "ca">, expected: string): void {
  const found = fingerprintOf(identity);
  if (found === expected) return;
  throw new ProviderError(
    "wrong-machine",
    `${cluster}: its CA is ${found}, not ${expected}: this is another cluster`,
  );
}

function whyNone({ hasData, identity }: Having): string {
  if (!hasData) return "it has no data of a cluster";
  if (identity === undefined) return "it has no identity of the provider";
  return isFuture(identity.begins) ? "its identity is not valid yet" : "its identity has expired";
}

/**
 * No controller has an identity, so the API cannot be used. Callers handle this like an API that
 * does not answer.
 */
function noIdentity(cluster: string, causes: readonly string[]): ProviderError {
  return new ProviderError(
    "unreachable",
    `${cluster}: its API cannot be read: ${causes.join("; ")}`,
    "Run up: the update of K0sCluster makes an identity.",
    `cluster ${cluster}`,
  );
}

/**
 * A controller whose API answers. Prefers controllers that are not imported, because imported ones
 * cannot make backups.
 */
export async function findLiveController(
  call: Call,
  cluster: ClusterNameAndCa,
  controllers: readonly K0sGuestApi[],
): Promise<K0sGuestApi> {
  const known = await ask(cluster, controllers, call, (guest, own) => guest.read(own));
  if (known.survivor !== undefined) return known.survivor;
  // Their APIs may have started since the facts were read.
  const now = await ask(cluster, known.silent, call, (guest, own) => guest.readAgain(own));
  if (now.survivor !== undefined) return now.survivor;
  const silent = now.silent.map(({ name }) => `${name}: its API does not answer`);
  throw noControllerError(
    cluster.name,
    [...known.causes, ...now.causes, ...silent],
    [...known.errors, ...now.errors],
  );
}

interface Answers {
  survivor: K0sGuestApi | undefined;
  /** Controllers of the cluster whose API does not answer. */
  silent: K0sGuestApi[];
  /** Why the others cannot be used. */
  causes: string[];
  errors: unknown[];
}

async function ask(
  { caFingerprint }: ClusterNameAndCa,
  controllers: readonly K0sGuestApi[],
  call: Call,
  read: (guest: K0sGuestApi, call: Call) => Promise<K0sFacts>,
): Promise<Answers> {
  const answers: Answers = { survivor: undefined, silent: [], causes: [], errors: [] };
  for (const guest of controllers) {
    try {
      const k0s = await read(guest, within(call, CONTROLLER_READ_SECONDS));
      if (!matchesClusterCa(caFingerprint, k0s.caFingerprint)) {
        answers.causes.push(`${guest.name}: ${OTHER_CLUSTER}`);
      } else if (!k0s.isApiReady) answers.silent.push(guest);
      else if (k0s.cluster !== "") return { ...answers, survivor: guest };
      else answers.survivor ??= guest;
    } catch (error) {
      if (call.signal.aborted) throw error;
      answers.causes.push(errorWithoutRemedy(error));
      answers.errors.push(error);
    }
  }
  return answers;
}
