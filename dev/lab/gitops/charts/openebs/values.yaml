engines:
  local:
    lvm: { enabled: true }
    zfs: { enabled: true }
    rawfile: { enabled: false }
  replicated:
    mayastor: { enabled: true }
loki: { enabled: true }
alloy: { enabled: true }
localpv-provisioner:
  localpv:
    image:
      tag: 4.3.0
  hostpathClass:
    name: openebs-hostpath
    isDefaultClass: false
    basePath: /var/openebs/local
