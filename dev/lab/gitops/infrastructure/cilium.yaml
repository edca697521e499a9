apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: cilium
  namespace: kube-system
spec:
  interval: 10m
  timeout: 5m
  chart:
    spec:
      chart: ./charts/cilium
      sourceRef:
        kind: GitRepository
        name: flux-system
        namespace: flux-system
  values:
    kubeProxyReplacement: "true"
    k8sServiceHost: localhost
    k8sServicePort: "7443"
    ipam:
      mode: kubernetes
    operator:
      replicas: 1
      rollOutPods: true
    # Changed values restart the pods, which read them only when they start.
    rollOutCiliumPods: true
    envoy:
      rollOutPods: true
    cgroup:
      autoMount:
        enabled: false
      hostRoot: /sys/fs/cgroup
    updateStrategy:
      rollingUpdate:
        maxUnavailable: 1
