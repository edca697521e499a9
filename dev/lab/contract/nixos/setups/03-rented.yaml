# One Kubernetes node behind NAT on a rented server, with its root on a volume.
flake: github:example/site
x-key: &key ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f
ssh: { operatorKeys: [*key] }
network: { nameservers: [192.0.2.53] }
networks:
  private: { kind: nat, cidr: 10.0.0.0/24, forward: [{ port: 6443, to: node }] }
cluster: { name: rented, k0sVersion: "1.36" }
gitops: { seeds: { cilium: { chart: { repository: "https://helm.cilium.io", name: cilium, version: 1.19.0 } } } }
hypervisors:
  hv1:
    address: 203.0.113.5
    ssh: { hostKey: *key }
    nic: eno1
    hostIp: 203.0.113.5/32
    gateway: 203.0.113.1
vms:
  node:
    hypervisor: hv1
    role: controller+worker
    network: private
    ip: 10.0.0.21
    vcpu: 2
    memory: 4GiB
    volumes: { root: { size: 10GiB, mountPoint: / } }
