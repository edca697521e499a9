# The site that `npm run record-release` brings up: one resource of every type that a site with
# a tree and Flux can have.
flake: path:./flake

ssh:
  operatorKeys:
    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIFVddpft3uvfFTe1YbhbebgnsAlax57h0p0jKK4+1kZ/ lab-operator

network:
  gateway: 198.18.0.1

cluster:
  name: released
  k0sVersion: "1.36"
  retainVolumes: true
  backup:
    recipients: [RECIPIENT]

gitops:
  tree: ./gitops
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

hypervisors:
  hv1:
    address: 198.18.0.11
    ssh:
      hostKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIDqnlrHPNu+9J0hUcxXQUxwiJrVDhFcyt4M4Gri6GDyf
    nic: eno1
    hostIp: 198.18.0.11/24
    checks: { kvm: off, libvirtd: off }
    system: { rebootPolicy: ifRequired }
  hv2:
    address: 198.18.0.12
    ssh:
      hostKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPJ2l1OG+QQ9a1wZgXpZzM0xD+Io6ByVlHji7UXfHSLQ
    nic: eno1
    hostIp: 198.18.0.12/24
    checks: { kvm: off, libvirtd: off }

vms:
  kc1:
    hypervisor: hv1
    role: controller
    vcpu: 1
    memory: 256MiB
    ip: 198.18.0.21
    mac: "02:00:00:00:00:21"
    volumes:
      var: { size: 512MiB, mountPoint: /var }
  kw1:
    hypervisor: hv2
    role: worker
    vcpu: 1
    memory: 192MiB
    ip: 198.18.0.31
    mac: "02:00:00:00:00:31"
    labels: { example.org/tier: storage }
    taints: ["example.org/busy=yes:PreferNoSchedule"]
    volumes:
      var: { size: 64MiB, mountPoint: /var }
      osd: { size: 16MiB, fsType: none, onDelete: delete }
  plain:
    hypervisor: hv2
    vcpu: 1
    memory: 192MiB
    ip: 198.18.0.41
    mac: "02:00:00:00:00:41"
    volumes:
      data: { size: 16MiB, mountPoint: /var/lib/data }
      # The recording removes it from the site again, so that the host has a record in the trash.
      old: { size: 16MiB, mountPoint: /var/lib/old, onDelete: trash }
