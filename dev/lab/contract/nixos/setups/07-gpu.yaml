# Media VMs with their roots on volumes. One has a GPU, and one uses the second card.
flake: github:example/site
x-key: &key ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f
ssh: { operatorKeys: [*key] }
network: { gateway: 192.0.2.1, nameservers: [192.0.2.1] }
networks:
  second: { kind: bridge, cidr: 192.0.2.0/24, gateway: 192.0.2.1 }
profiles:
  media:
    vcpu: 4
    memory: 4GiB
    writableStore: true
    volumes: { root: { size: 12GiB, mountPoint: / } }
    shares: { secrets: { source: /run/vm-secrets, mountPoint: /run/secrets, readOnly: true } }
hypervisors:
  hv1:
    address: 192.0.2.11
    ssh: { hostKey: *key }
    nic: eno1
    hostIp: 192.0.2.11/24
    networks: { second: { nic: eno2 } }
vms:
  player: { hypervisor: hv1, profile: media, ip: 192.0.2.21, pciDevices: ["0000:01:00.0"] }
  library: { hypervisor: hv1, profile: media, ip: 192.0.2.22, volumes: { root: { size: 100GiB } } }
  loader: { hypervisor: hv1, profile: media, ip: 192.0.2.23, network: second, tap: { vhost: true } }
