apiVersion: v1
kind: Namespace
metadata:
  name: k8up
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata:
  name: k8up
  namespace: k8up
spec:
  interval: 1h
  url: https://k8up-io.github.io/k8up
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: k8up
  namespace: k8up
spec:
  interval: 10m
  # The hook of the chart only removes roles of old versions of K8up.
  install:
    disableHooks: true
    remediation:
      retries: -1
  upgrade:
    disableHooks: true
    crds: CreateReplace
  uninstall:
    disableHooks: true
  chart:
    spec:
      chart: k8up
      version: 4.9.0
      sourceRef:
        kind: HelmRepository
        name: k8up
