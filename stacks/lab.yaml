# yaml-language-server: $schema=../site.schema.json
#
# The lab (npm run lab): two hypervisors on this machine, and a k0s cluster of three VMs that Flux
# runs. dev/lab/machines/keys.ts makes the keys that are pinned here. They have no use outside the lab.
flake: path:../dev/lab/flake

ssh:
  operatorKeys:
    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIFVddpft3uvfFTe1YbhbebgnsAlax57h0p0jKK4+1kZ/ lab-operator

network:
  gateway: 198.18.0.1

cluster:
  name: lab
  k0sVersion: "1.36"
  network: { pods: 198.19.0.0/17, services: 198.19.128.0/17 }

# `npm run lab` makes the tree, a Git repository with a copy of dev/lab/gitops, and serves Gitea's chart.
# The charts are small stand-ins with the names and kinds of the real ones.
gitops:
  tree: ../.site/gitops
  path: clusters/lab
  repository: platform/cluster
  settings: { REGION: lab, OSD_NODE: kw1 }
  flux: { manifests: clusters/lab/flux-system/gotk-components.yaml }
  seeds:
    cilium: { helmRelease: kube-system/cilium }
    openebs: { helmRelease: openebs/openebs }
    rookCeph: { helmReleases: [rook-ceph/rook-ceph, rook-ceph/rook-ceph-cluster] }
    gitea:
      chart: { repository: "http://127.0.0.1:18878", name: gitea, version: 12.4.0 }
      node: kw1

profiles:
  controller:
    vcpu: 1
    memory: 256MiB
    volumes:
      var: { size: 512MiB, mountPoint: /var }
  worker:
    vcpu: 1
    memory: 192MiB
    volumes:
      var: { size: 64MiB, mountPoint: /var }

hypervisors:
  hv1:
    address: 198.18.0.11
    ssh:
      hostKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIDqnlrHPNu+9J0hUcxXQUxwiJrVDhFcyt4M4Gri6GDyf
    nic: eno1
    hostIp: 198.18.0.11/24
    memory: 2GiB
    disk: 4GiB
    # The machine that runs the lab may have no virtualization extensions.
    checks: { kvm: warn }
  hv2:
    address: 198.18.0.12
    ssh:
      hostKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPJ2l1OG+QQ9a1wZgXpZzM0xD+Io6ByVlHji7UXfHSLQ
    nic: eno1
    hostIp: 198.18.0.12/24
    memory: 2GiB
    disk: 4GiB
    checks: { kvm: warn }

vms:
  kc1:
    hypervisor: hv1
    profile: controller
    role: controller
    ip: 198.18.0.21
    mac: "02:00:00:00:00:21"
  kw1:
    hypervisor: hv1
    profile: worker
    role: worker
    ip: 198.18.0.31
    mac: "02:00:00:00:00:31"
    volumes:
      osd: { size: 16MiB, fsType: none, onDelete: delete }
  kw2:
    hypervisor: hv2
    profile: worker
    role: worker
    ip: 198.18.0.32
    mac: "02:00:00:00:00:32"
