# yaml-language-server: $schema=../site.schema.json
#
# An example: three hypervisors behind a bastion, three controllers, three workers with disks for
# Ceph. site.schema.json describes the keys; editors show it. docs/site-file.md has the same list.

# Your flake, with the output `pulumiMicrovm` and the input `site`: docs/hosts.md.
flake: git+ssh://git@git.example.org/platform/cluster.git

ssh:
  user: root
  # These keys may log in to guests.
  operatorKeys:
    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q alice
    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL9BMpfPJUyeDm3J0ha/7EHgOm4H1z4N/fTJBTV1vGuF bob
  # Each run reads the key files again. The SSH agent is used too.
  identityFiles: [~/.ssh/id_ed25519]
  jumpHosts:
    bastion:
      address: bastion.example.org
      user: jump
      hostKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILajq8hA9Truj/XOpal2j1Lsb8mzRtUC+tCLSEKJeCRA

# Defaults for all VMs. Profiles and VMs override them key by key.
network:
  cidr: 192.0.2.0/24
  gateway: 192.0.2.1
  nameservers: [192.0.2.1]

# The k0s cluster of the VMs that have a role.
cluster:
  name: production
  k0sVersion: "1.36"
  api:
    # A virtual IP or a load balancer.
    endpoint: 192.0.2.20
    sans: [k8s.example.org]
  network: { pods: 10.244.0.0/16, services: 10.96.0.0/12 }
  # Free addresses in the LAN, for Services of the type LoadBalancer.
  loadBalancer: { range: 192.0.2.200-192.0.2.209 }
  maxUnavailable: 1
  drain: { timeout: 15m, localStorage: delete, unmanagedPods: refuse }

# The pod network, without which no worker becomes Ready. More add-ons, and Flux: docs/gitops.md.
gitops:
  seeds:
    cilium:
      chart: { repository: https://helm.cilium.io, name: cilium, version: 1.20.5 }

profiles:
  controller:
    vcpu: 4
    memory: 8GiB
    volumes:
      # The image stays when the VM is removed from the site: onDelete is retain by default.
      # protect: Pulumi refuses to remove the volume from its state, too.
      var: { size: 40GiB, mountPoint: /var, protect: true }
  worker:
    vcpu: 16
    memory: 64GiB
    # Memory that the balloon leaves to the guest.
    memoryTarget: 48GiB
    volumes:
      var: { size: 200GiB, mountPoint: /var }
      # A raw device for a Ceph OSD.
      osd: { size: 2TiB, fsType: none }

hypervisors:
  rack1-hv1:
    address: 10.20.0.11
    ssh:
      hostKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAII+REnUirvKe24Tcmop/kRXDrHwt9OUKBuYvirzM7Clm
      jumpHost: bastion
    nic: eno1
    hostIp: 192.0.2.11/24
    memory: 112GiB
    disk: 3TiB
    # Closures are built on this host, not on the operator's machine.
    build: host
    buildTimeout: 6h
    # VMs that start, stop or restart at the same time.
    parallelism: 6
    # All other checks are required.
    checks: { clock: warn }
    # The host's NixOS system is deployed too, and the host reboots for a new kernel.
    system: { rebootPolicy: ifRequired }
  rack1-hv2:
    address: 10.20.0.12
    ssh:
      hostKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBO1a+v+/TfnEQ9PBxH2anfqTIXCLoQmoT6dDDOOL0El
      jumpHost: bastion
    nic: eno1
    hostIp: 192.0.2.12/24
    memory: 112GiB
    disk: 3TiB
  rack1-hv3:
    address: 10.20.0.13
    ssh:
      hostKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIO3630fUqPQYBUG7l0lnAT0qorPPmDAzwxpViEpLv7KS
      jumpHost: bastion
    nic: eno1
    hostIp: 192.0.2.13/24
    memory: 112GiB
    disk: 3TiB

vms:
  kc1:
    hypervisor: rack1-hv1
    profile: controller
    role: controller
    ip: 192.0.2.21
    mac: "02:00:c0:00:02:21"
  kc2:
    hypervisor: rack1-hv2
    profile: controller
    role: controller
    ip: 192.0.2.22
    mac: "02:00:c0:00:02:22"
  kc3:
    hypervisor: rack1-hv3
    profile: controller
    role: controller
    ip: 192.0.2.23
    mac: "02:00:c0:00:02:23"
  kw1:
    hypervisor: rack1-hv1
    profile: worker
    role: worker
    ip: 192.0.2.31
    mac: "02:00:c0:00:02:31"
  kw2:
    hypervisor: rack1-hv2
    profile: worker
    role: worker
    ip: 192.0.2.32
    mac: "02:00:c0:00:02:32"
  kw3:
    hypervisor: rack1-hv3
    profile: worker
    role: worker
    labels: { example.org/disk: nvme }
    taints: ["dedicated=storage:PreferNoSchedule"]
    ip: 192.0.2.33
    mac: "02:00:c0:00:02:33"
  # A VM with almost every key.
  gpu1:
    hypervisor: rack1-hv3
    hostName: gpu1-a
    ip: 192.0.2.41
    mac: "02:00:c0:00:02:41"
    vsockCid: 41
    vcpu: 8
    memory: 16GiB
    startTimeout: 5m
    switchTimeout: 5m
    volumeTimeout: 12h
    protect: true
    updatePolicy: restart
    running: true
    restart: "1"
    network: { gateway: 192.0.2.2 }
    volumes:
      var: { size: 100GiB, mountPoint: /var, label: gpu1-var, onDelete: trash }
      scratch:
        size: 200GiB
        mountPoint: /scratch
        image: /srv/scratch/gpu1.img
        onDelete: delete
    shares:
      models: { source: /srv/models, mountPoint: /models, readOnly: true }
