# yaml-language-server: $schema=../site.schema.json
#
# One hypervisor with a controller and two workers, to try `pulumi-microvm validate` with. Give kw2
# the address of kw1, or more memory than the host has, and run it again. No host has this key.
flake: ..

network: { gateway: 192.0.2.1, nameservers: [192.0.2.1] }

cluster: { name: home, k0sVersion: "1.36" }

gitops:
  seeds:
    cilium: { chart: { repository: https://helm.cilium.io, name: cilium, version: 1.20.5 } }

profiles:
  node: { vcpu: 2, memory: 4GiB, volumes: { var: { size: 20GiB, mountPoint: /var } } }

hypervisors:
  hv1:
    address: 192.0.2.11
    ssh:
      hostKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGxnG0l4UBJM+1fSaagvqGD7lybge5TGzl4KKqTWzAVd
    nic: eno1
    hostIp: 192.0.2.11/24
    memory: 16GiB

vms:
  kc1: { hypervisor: hv1, profile: node, role: controller, ip: 192.0.2.21 }
  kw1: { hypervisor: hv1, profile: node, role: worker, ip: 192.0.2.31 }
  kw2: { hypervisor: hv1, profile: node, role: worker, ip: 192.0.2.32 }
