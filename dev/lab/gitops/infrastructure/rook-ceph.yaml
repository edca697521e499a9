apiVersion: v1
kind: Namespace
metadata:
  name: rook-ceph
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: rook-ceph
  namespace: rook-ceph
spec:
  interval: 10m
  timeout: 5m
  chart:
    spec:
      chart: ./charts/rook-ceph
      sourceRef:
        kind: GitRepository
        name: flux-system
        namespace: flux-system
  values:
    csi:
      kubeletDirPath: /var/lib/k0s/kubelet
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: rook-ceph-cluster
  namespace: rook-ceph
spec:
  interval: 10m
  timeout: 5m
  chart:
    spec:
      chart: ./charts/rook-ceph-cluster
      sourceRef:
        kind: GitRepository
        name: flux-system
        namespace: flux-system
  dependsOn:
    - name: rook-ceph
  values:
    cephClusterSpec:
      mon:
        count: 1
      storage:
        useAllNodes: false
        useAllDevices: false
        nodes:
          - name: ${OSD_NODE:=kw1}
            devices:
              - name: /dev/disk/by-id/virtio-osd
    cephBlockPools:
      - name: ceph-blockpool
        spec:
          failureDomain: host
          replicated: { size: 1, requireSafeReplicaSize: false }
        storageClass: { enabled: true, name: ceph-block, isDefault: true }
