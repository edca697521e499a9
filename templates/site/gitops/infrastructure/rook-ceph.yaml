apiVersion: v1
kind: Namespace
metadata:
  name: rook-ceph
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata:
  name: rook
  namespace: rook-ceph
spec:
  interval: 1h
  url: https://charts.rook.io/release
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata:
  name: ceph-csi-operator
  namespace: rook-ceph
spec:
  interval: 1h
  url: https://ceph.github.io/ceph-csi-operator
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: rook-ceph
  namespace: rook-ceph
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  interval: 10m
  install:
    strategy:
      name: RetryOnFailure
  upgrade:
    strategy:
      name: RetryOnFailure
  chart:
    spec:
      chart: rook-ceph
      version: v1.20.6
      sourceRef:
        kind: HelmRepository
        name: rook
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: ceph-csi-drivers
  namespace: rook-ceph
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  interval: 10m
  dependsOn:
    - name: rook-ceph
  install:
    strategy:
      name: RetryOnFailure
  upgrade:
    strategy:
      name: RetryOnFailure
  chart:
    spec:
      chart: ceph-csi-drivers
      # The version of the chart ceph-csi-operator that the chart rook-ceph contains.
      version: 1.0.4
      sourceRef:
        kind: HelmRepository
        name: ceph-csi-operator
  # Rook's deploy/charts/ceph-csi-drivers/values.yaml, with the kubelet directory of k0s.
  values:
    operatorConfig:
      namespace: rook-ceph
      driverSpecDefaults:
        imageSet:
          name: rook-csi-operator-image-set-configmap
        nodePlugin:
          priorityClassName: system-node-critical
          kubeletDirPath: /var/lib/k0s/kubelet
        controllerPlugin:
          priorityClassName: system-cluster-critical
    drivers:
      rbd:
        enabled: true
        name: rook-ceph.rbd.csi.ceph.com
      cephfs:
        enabled: true
        name: rook-ceph.cephfs.csi.ceph.com
      nfs:
        enabled: false
        name: rook-ceph.nfs.csi.ceph.com
      nvmeof:
        enabled: false
        name: rook-ceph.nvmeof.csi.ceph.com
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: rook-ceph-cluster
  namespace: rook-ceph
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  interval: 10m
  timeout: 15m
  dependsOn:
    - name: ceph-csi-drivers
  install:
    strategy:
      name: RetryOnFailure
  upgrade:
    strategy:
      name: RetryOnFailure
  chart:
    spec:
      chart: rook-ceph-cluster
      version: v1.20.6
      sourceRef:
        kind: HelmRepository
        name: rook
  values:
    cephClusterSpec:
      # For one node: there is no second copy, so the data is lost with the disk. With nodes on
      # three or more hypervisors, remove `mon` and `mgr`. In both pools, set `size: 3` and remove
      # `requireSafeReplicaSize`.
      mon:
        count: 1
        allowMultiplePerNode: true
      mgr:
        count: 1
        allowMultiplePerNode: true
      # If a hypervisor is down for long, Ceph makes new copies of its data on others. By default,
      # it does this only for units smaller than a rack, and a zone is larger.
      cephConfig:
        global:
          mon_osd_down_out_subtree_limit: region
      # The mons are on different hypervisors, so each hypervisor can be drained.
      placement:
        mon:
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: topology.kubernetes.io/zone
              nodeTaintsPolicy: Honor
              whenUnsatisfiable: DoNotSchedule
              labelSelector:
                matchLabels:
                  app: rook-ceph-mon
      # The chart's own requests would take almost all of a node with 4 CPUs.
      resources:
        mon:
          requests:
            cpu: 100m
        mgr:
          requests:
            cpu: 100m
        osd:
          requests:
            cpu: 200m
            memory: 2Gi
        prepareosd:
          requests:
            cpu: 100m
        cmd-reporter:
          requests:
            cpu: 50m
        # One runs beside each daemon.
        logcollector:
          requests:
            cpu: 10m
      storage:
        useAllNodes: false
        useAllDevices: false
        nodes:
          - name: kw1
            devices:
              # The raw volume `osd` of kw1.
              - name: /dev/disk/by-id/virtio-osd
    # A list replaces that of the chart, with all its defaults.
    cephBlockPools:
      - name: ceph-blockpool
        spec:
          # The zone of a node is its hypervisor: each copy is on another one. Rook reads the zone
          # of a node only when it creates an OSD there.
          failureDomain: zone
          replicated:
            size: 1
            requireSafeReplicaSize: false
        storageClass:
          enabled: true
          name: ceph-block
          # A cluster has one default class: openebs-hostpath.
          isDefault: false
          allowVolumeExpansion: true
          parameters:
            imageFormat: "2"
            imageFeatures: layering
            csi.storage.k8s.io/provisioner-secret-name: rook-csi-rbd-provisioner
            csi.storage.k8s.io/provisioner-secret-namespace: rook-ceph
            csi.storage.k8s.io/controller-expand-secret-name: rook-csi-rbd-provisioner
            csi.storage.k8s.io/controller-expand-secret-namespace: rook-ceph
            csi.storage.k8s.io/controller-publish-secret-name: rook-csi-rbd-provisioner
            csi.storage.k8s.io/controller-publish-secret-namespace: rook-ceph
            csi.storage.k8s.io/node-stage-secret-name: rook-csi-rbd-node
            csi.storage.k8s.io/node-stage-secret-namespace: rook-ceph
            csi.storage.k8s.io/fstype: ext4
      # Ceph's own pool, which would have three copies too.
      - name: builtin-mgr
        spec:
          name: .mgr
          failureDomain: zone
          # Ceph creates this pool itself, with copies on any nodes.
          enableCrushUpdates: true
          replicated:
            size: 1
            requireSafeReplicaSize: false
        storageClass:
          enabled: false
    # The chart's file system and object store need three nodes.
    cephFileSystems: []
    cephObjectStores: []
