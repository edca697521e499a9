apiVersion: v1
kind: Namespace
metadata:
  name: openebs
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata:
  name: openebs
  namespace: openebs
spec:
  interval: 1h
  url: https://openebs.github.io/openebs
---
# Local volumes only.
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: openebs
  namespace: openebs
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  interval: 10m
  install:
    strategy:
      name: RetryOnFailure
  upgrade:
    # The hook is for upgrades from OpenEBS 3. It deletes the provisioner in each upgrade, also when
    # Flux takes the release over.
    disableHooks: true
    strategy:
      name: RetryOnFailure
  chart:
    spec:
      chart: openebs
      version: 4.3.3
      sourceRef:
        kind: HelmRepository
        name: openebs
  values:
    engines:
      local:
        lvm:
          enabled: false
        zfs:
          enabled: false
        rawfile:
          enabled: false
      replicated:
        mayastor:
          enabled: false
    loki:
      enabled: false
    alloy:
      enabled: false
    localpv-provisioner:
      analytics:
        enabled: false
      hostpathClass:
        isDefaultClass: true
        basePath: /var/openebs/local
