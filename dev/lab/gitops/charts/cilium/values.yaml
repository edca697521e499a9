image:
  repository: quay.io/cilium/cilium
  tag: v1.18.2
operator:
  replicas: 2
  rollOutPods: false
rollOutCiliumPods: false
kubeProxyReplacement: "false"
k8sServiceHost: ""
k8sServicePort: ""
ipam:
  mode: cluster-pool
cgroup:
  autoMount:
    enabled: true
  hostRoot: /run/cilium/cgroupv2
updateStrategy:
  type: RollingUpdate
  rollingUpdate:
    maxUnavailable: 2
