# gitops/infrastructure/nfs.yaml
#
# The CSI driver for NFS.
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: { name: csi-driver-nfs, namespace: kube-system }
spec: { interval: 1h, url: "https://kubernetes-csi.github.io/csi-driver-nfs" }
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: csi-driver-nfs, namespace: kube-system }
spec:
  interval: 10m
  chart:
    spec:
      chart: csi-driver-nfs
      version: 4.13.4
      sourceRef: { kind: HelmRepository, name: csi-driver-nfs }
  values:
    kubeletDir: /var/lib/k0s/kubelet # k0s does not use the default
    controller: { enableSnapshotter: false }
    feature: { enableFSGroupPolicy: false } # keeps the groups and modes of your files
