/**
 * The failures of a container that waiting cannot cure. Pure.
 *
 * Only a definite answer counts. A registry that is down, a crash, and a Secret that does not exist
 * yet can all end by themselves, for example when an operator creates that Secret.
 */
import { z } from "zod";
import { printable } from "../../base/printable";
import type { FaultAndRemedy } from "../../contract/faults";

export interface DeadEnd extends FaultAndRemedy {
  /** How long it must last. Kubernetes needs a moment to notice a repair. */
  graceMs: number;
  /** The image or key that the container lacks, as `describeDemand` names it. */
  demand: string;
}

const IMAGE_GRACE_MS = 5_000;
/** The key may come with the same commit, and the kubelet tries again after about ten seconds. */
const KEY_GRACE_MS = 15_000;

export const PULL_FAILURES = ["ErrImagePull", "ImagePullBackOff"];
/** From containerd (core/remotes/docker/resolver.go), and from the registries that it quotes. */
const ABSENT = /: not found$|manifest unknown|name unknown/i;
/** Docker Hub and GitHub also answer this for a name that does not exist. */
const DENIED = /pull access denied|401 Unauthorized|403 Forbidden/;
/** From the kubelet (pkg/kubelet/kubelet_pods.go). */
const MISSING_KEY = /^couldn't find key (\S+) in (Secret|ConfigMap) (\S+)$/;

const keyRef = z.object({ name: z.string().optional(), key: z.string() }).optional();
const variable = z.object({
  valueFrom: z.object({ secretKeyRef: keyRef, configMapKeyRef: keyRef }).prefault({}),
});
const containers = z
  .array(z.object({ name: z.string(), image: z.string(), env: z.array(variable).default([]) }))
  .default([]);
const podSpec = z
  .object({
    initContainers: containers,
    containers,
    imagePullSecrets: z.array(z.unknown()).default([]),
  })
  .prefault({});

/** The image and the keys that a container needs. `spec`: of a pod, or of its template. */
export function describeDemand(spec: unknown, container: string): string {
  const { initContainers, containers: others, imagePullSecrets } = podSpec.parse(spec);
  const found = [...initContainers, ...others].find(({ name }) => name === container);
  const keys = found?.env.flatMap(
    ({ valueFrom }) => valueFrom.secretKeyRef ?? valueFrom.configMapKeyRef ?? [],
  );
  return JSON.stringify([found?.image, keys, imagePullSecrets.length > 0]);
}

export interface WaitingState {
  name: string;
  image: string;
  /** From the kubelet. */
  reason: string;
  message: string;
}

/** Undefined if the container may still start. `spec`: of its pod. */
export function findDeadEnd(spec: unknown, container: WaitingState): DeadEnd | undefined {
  const found = judgeImage(spec, container) ?? judgeKeys(container);
  return found && { ...found, demand: describeDemand(spec, container.name) };
}

type Verdict = Omit<DeadEnd, "demand">;

function judgeImage(spec: unknown, { image, reason, message }: WaitingState): Verdict | undefined {
  const verdict = (why: string, remedy: string): Verdict => ({
    what: `the image ${printable(image)} ${why}`,
    remedy,
    graceMs: IMAGE_GRACE_MS,
  });
  if (reason === "InvalidImageName") {
    return verdict("has an invalid name", "Correct the name of the image.");
  }
  if (reason === "ErrImageNeverPull") {
    return verdict("is not on its node", "Load the image, or remove imagePullPolicy: Never.");
  }
  if (!PULL_FAILURES.includes(reason)) return undefined;
  if (message.includes("no match for platform")) {
    return verdict("is for another processor", "Choose an image for the processor of the node.");
  }
  if (ABSENT.test(message)) {
    return verdict("does not exist", "Correct its name or tag. Or push it, and delete the pod.");
  }
  // An operator may still create or renew the Secret with the login.
  if (!DENIED.test(message) || podSpec.parse(spec).imagePullSecrets.length > 0) return undefined;
  return verdict(
    "does not exist, or needs a login",
    "Correct the name of the image, or give the pod imagePullSecrets.",
  );
}

function judgeKeys({ reason, message }: WaitingState): Verdict | undefined {
  const [, key, kind, name] = MISSING_KEY.exec(printable(message)) ?? [];
  if (reason !== "CreateContainerConfigError" || key === undefined) return undefined;
  return {
    what: `the ${kind ?? ""} ${name ?? ""} has no key ${key}`,
    remedy: "Add that key, or correct its name in the env of the container.",
    graceMs: KEY_GRACE_MS,
  };
}
