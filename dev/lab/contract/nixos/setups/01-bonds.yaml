# Kubernetes on two hosts that bond two cards each, with images on a ZFS pool.
flake: github:example/site
x-key: &key ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f
ssh: { operatorKeys: [*key] }
network: { gateway: 192.0.2.1, nameservers: [192.0.2.1] }
cluster: { name: bonds, k0sVersion: "1.36", api: { virtualIp: 192.0.2.20 } }
gitops: { seeds: { cilium: { chart: { repository: "https://helm.cilium.io", name: cilium, version: 1.19.0 } } } }
profiles:
  node: { vcpu: 4, memory: 8GiB, volumes: { var: { size: 20GiB, mountPoint: /var } } }
hypervisors:
  hv1:
    address: 192.0.2.11
    ssh: { hostKey: *key }
    bonds: { bond0: { nics: [eno1, eno2], mode: 802.3ad } }
    nic: bond0
    hostIp: 192.0.2.11/24
  hv2:
    address: 192.0.2.12
    ssh: { hostKey: *key }
    bonds: { bond0: { nics: [eno1, eno2], mode: active-backup } }
    nic: bond0
    hostIp: 192.0.2.12/24
vms:
  server1:
    { hypervisor: hv2, profile: node, role: controller, ip: 192.0.2.21,
      volumes: { var: { image: /tank/vms/server1-var.img } } }
  server2:
    { hypervisor: hv1, profile: node, role: controller, ip: 192.0.2.22,
      volumes: { var: { image: /tank/vms/server2-var.img } } }
  server3:
    { hypervisor: hv2, profile: node, role: controller, ip: 192.0.2.23,
      volumes: { var: { image: /tank/vms/server3-var.img } } }
  agent1:
    { hypervisor: hv2, profile: node, role: worker, ip: 192.0.2.31,
      volumes: { var: { image: /tank/vms/agent1-var.img } } }
  agent2:
    { hypervisor: hv1, profile: node, role: worker, ip: 192.0.2.32,
      volumes: { var: { image: /tank/vms/agent2-var.img } } }
  agent3:
    { hypervisor: hv2, profile: node, role: worker, ip: 192.0.2.33,
      volumes: { var: { image: /tank/vms/agent3-var.img } } }
