# A highly available lab on one machine, with a load balancer on its dual-stack bridge.
flake: github:example/site
x-key: &key ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f
ssh: { operatorKeys: [*key] }
network: { name: lab, nameservers: [192.0.2.53] }
networks:
  lab: { kind: nat, cidr: [10.33.0.0/24, "fd33::/64"] }
cluster:
  name: lab
  k0sVersion: "1.36"
  api: { endpoint: 10.33.0.1 }
  network:
    pods: [10.244.0.0/16, "fd00:10:244::/56"]
    services: [10.96.0.0/12, "fd00:10:96::/108"]
gitops: { seeds: { cilium: { chart: { repository: "https://helm.cilium.io", name: cilium, version: 1.19.0 } } } }
profiles:
  node: { vcpu: 2, memory: 4GiB, volumes: { lib: { size: 20GiB, mountPoint: /var/lib } } }
hypervisors:
  hv1: { address: lab.example.org, ssh: { hostKey: *key } }
vms:
  cp1: { hypervisor: hv1, profile: node, role: controller, ip: [10.33.0.21, "fd33::21"] }
  cp2: { hypervisor: hv1, profile: node, role: controller, ip: [10.33.0.22, "fd33::22"] }
  cp3: { hypervisor: hv1, profile: node, role: controller, ip: [10.33.0.23, "fd33::23"] }
  w1: { hypervisor: hv1, profile: node, role: worker, ip: [10.33.0.31, "fd33::31"] }
