/**
 * A pod that makes a kubelet mount a volume. A kubelet mounts the volumes before it looks for the
 * image, and this image does not exist. So nothing ever runs in the pod.
 */

export const HOLDER_IMAGE = "pulumi-microvm.invalid/holder";

/** A quota can require these of each pod. */
const AMOUNTS = { cpu: "10m", memory: "32Mi" };

/** It meets the Pod Security level `restricted`. `placement`: the fields that choose its node. */
export const buildHolderSpec = (claimName: string, placement: object): object => ({
  ...placement,
  automountServiceAccountToken: false,
  // Without an entry, it would get those of its account, which our admission policy refuses.
  imagePullSecrets: [{}],
  enableServiceLinks: false,
  terminationGracePeriodSeconds: 0,
  restartPolicy: "Never",
  securityContext: { runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } },
  containers: [
    {
      name: "holder",
      image: HOLDER_IMAGE,
      imagePullPolicy: "Never",
      resources: { requests: AMOUNTS, limits: AMOUNTS },
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
      volumeMounts: [{ name: "data", mountPath: "/data" }],
    },
  ],
  volumes: [{ name: "data", persistentVolumeClaim: { claimName } }],
});
