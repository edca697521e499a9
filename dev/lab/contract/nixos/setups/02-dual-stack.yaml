# Dual-stack Kubernetes on one storage server, under Cloud Hypervisor.
flake: github:example/site
x-key: &key ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f
ssh: { operatorKeys: [*key] }
network: { gateway: [192.0.2.1, "fe80::1"], nameservers: [192.0.2.1, "2001:db8::1"] }
cluster:
  name: storage
  k0sVersion: "1.36"
  api: { virtualIp: 192.0.2.20 }
  network:
    pods: [10.244.0.0/16, "fd00:10:244::/56"]
    services: [10.96.0.0/12, "fd00:10:96::/108"]
gitops: { seeds: { cilium: { chart: { repository: "https://helm.cilium.io", name: cilium, version: 1.19.0 } } } }
profiles:
  node:
    vcpu: 2
    memory: 6GiB
    writableStore: true
    volumes: { var: { size: 50GiB, mountPoint: /var } }
    shares: { data: { source: /tank/data, mountPoint: /data } }
hypervisors:
  hv1:
    address: 192.0.2.11
    ssh: { hostKey: *key }
    nic: eno1
    hostIp: [192.0.2.11/24, "2001:db8::11/64"]
vms:
  node1:
    { hypervisor: hv1, profile: node, role: controller+worker, vsockCid: 21,
      ip: [192.0.2.21, "2001:db8::21"] }
  node2:
    { hypervisor: hv1, profile: node, role: controller+worker, vsockCid: 22,
      ip: [192.0.2.22, "2001:db8::22"] }
  node3:
    { hypervisor: hv1, profile: node, role: controller+worker, vsockCid: 23,
      ip: [192.0.2.23, "2001:db8::23"] }
