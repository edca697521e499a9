apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata:
  name: cilium
  namespace: kube-system
spec:
  interval: 1h
  url: https://helm.cilium.io/
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: cilium
  namespace: kube-system
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  interval: 10m
  # Cilium restarts on one node at a time: allow a minute for each node. helm-controller also loses
  # its connections while Cilium restarts on its node.
  timeout: 15m
  install:
    strategy:
      name: RetryOnFailure
  upgrade:
    strategy:
      name: RetryOnFailure
  chart:
    spec:
      chart: cilium
      version: 1.20.5
      sourceRef:
        kind: HelmRepository
        name: cilium
  values:
    kubeProxyReplacement: true
    k8sServiceHost: ${API_HOST:=localhost}
    k8sServicePort: ${API_PORT:=7443}
    ipam:
      mode: kubernetes
    operator:
      # Two need two nodes.
      replicas: 1
      rollOutPods: true
    # Changed values restart the pods, which read them only when they start.
    rollOutCiliumPods: true
    envoy:
      rollOutPods: true
    # NixOS mounts it. Do not disable `bpf.autoMount` too: the pods of Envoy need that mount.
    cgroup:
      autoMount:
        enabled: false
      hostRoot: /sys/fs/cgroup
    updateStrategy:
      rollingUpdate:
        maxUnavailable: 1
    # For load-balancer.yaml. node_modules/pulumi-microvm/docs/hosts.md explains the times.
    l2announcements:
      enabled: true
      leaseDuration: 15s
      leaseRenewDeadline: 12s
      leaseRetryPeriod: 500ms
    k8sClientRateLimit:
      qps: 100
      burst: 200
