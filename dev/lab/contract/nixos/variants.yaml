# What neither the template nor the guides have. sites.ts adds the modules of these VMs.
flake: ..

ssh:
  operatorKeys:
    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q alice

network:
  gateway: 192.0.2.1
  nameservers: [192.0.2.1]

cluster:
  name: variants
  k0sVersion: "1.36"
  api: { virtualIp: 192.0.2.20 }
  backup:
    bucket: s3:https://s3.example.org/backups
    schedule: daily
    recipients:
      - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q alice

profiles:
  small: { vcpu: 1, memory: 3GiB }

hypervisors:
  # The template builds no system for it.
  other:
    address: 192.0.2.11
    ssh:
      hostKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL9BMpfPJUyeDm3J0ha/7EHgOm4H1z4N/fTJBTV1vGuF
    nic: eno1
    hostIp: 192.0.2.11/24

vms:
  both:
    hypervisor: other
    profile: small
    role: controller+worker
    ip: 192.0.2.21
    mac: "02:00:c0:00:02:21"
    volumes:
      var: { size: 20GiB, mountPoint: /var, fsType: xfs }
  # The lab runs it in QEMU, because of its name.
  kq35:
    hypervisor: other
    profile: small
    ip: 192.0.2.22
    mac: "02:00:c0:00:02:22"
    volumes:
      data: { size: 1GiB, mountPoint: /data }
  cloud-hypervisor:
    hypervisor: other
    profile: small
    ip: 192.0.2.23
    mac: "02:00:c0:00:02:23"
    vsockCid: 23
    volumes:
      unmounted: { size: 1GiB }
    shares:
      data: { source: /srv/data, mountPoint: /data, readOnly: true }
