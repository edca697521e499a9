apiVersion: v1
kind: Namespace
metadata:
  name: openebs
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: openebs
  namespace: openebs
spec:
  interval: 10m
  timeout: 5m
  chart:
    spec:
      chart: ./charts/openebs
      sourceRef:
        kind: GitRepository
        name: flux-system
        namespace: flux-system
  values:
    engines:
      local:
        lvm: { enabled: false }
        zfs: { enabled: false }
        rawfile: { enabled: false }
      replicated:
        mayastor: { enabled: false }
    loki: { enabled: false }
    alloy: { enabled: false }
    localpv-provisioner:
      hostpathClass:
        isDefaultClass: true
        basePath: /var/openebs/local
