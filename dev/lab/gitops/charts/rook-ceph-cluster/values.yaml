operatorNamespace: rook-ceph
clusterName: ""
cephClusterSpec:
  cephVersion:
    image: quay.io/ceph/ceph:v19.2.3
  dataDirHostPath: /var/lib/rook
  mon:
    count: 3
  storage:
    useAllNodes: true
    useAllDevices: true
cephBlockPools:
  - name: ceph-blockpool
    spec:
      failureDomain: host
      replicated: { size: 3 }
    storageClass: { enabled: true, name: ceph-block, isDefault: true }
