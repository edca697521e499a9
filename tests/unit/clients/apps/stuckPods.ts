/** Pods whose containers wait, with the messages of the kubelet and of containerd. */
import { pod, workload } from "./objects";

const pulling = (cause: string) => ({
  reason: "ImagePullBackOff",
  message:
    'Back-off pulling image "web:2": ErrImagePull: failed to pull and unpack image ' +
    `"docker.io/library/web:2": failed to resolve reference "docker.io/library/web:2": ${cause}`,
});

export const WAITING = {
  noTag: pulling("docker.io/library/web:2: not found"),
  denied: pulling("pull access denied, repository does not exist or may require authorization"),
  registryDown: pulling("failed to do request: dial tcp 192.0.2.9:443: i/o timeout"),
  rateLimit: pulling("429 Too Many Requests"),
  badName: { reason: "InvalidImageName", message: "repository name must be lowercase" },
  noKey: {
    reason: "CreateContainerConfigError",
    message: "couldn't find key pasword in Secret shop/db",
  },
  noSecret: { reason: "CreateContainerConfigError", message: 'secret "db" not found' },
  crash: { reason: "CrashLoopBackOff", message: "back-off 10s" },
};

const specWith = (image: string) => ({ containers: [{ name: "main", image }] });

/** A pod of shop/web with the image web:2. */
export const waitingPod = (waiting: object, spec: object = {}, metadata: object = {}) =>
  pod(
    "web",
    { phase: "Pending", containerStatuses: [{ name: "main", state: { waiting } }] },
    { nodeName: "kw1", ...specWith("web:2"), ...spec },
    metadata,
  );

/** The Deployment shop/web, without a ready pod. */
export function webWithImage(image: string, metadata: object = {}) {
  const { spec, ...rest } = workload("web", {}, metadata);
  return { ...rest, kind: "Deployment", spec: { ...spec, template: { spec: specWith(image) } } };
}
