# Two network VMs on an ARM board. One of them is the gateway of the LAN.
flake: github:example/site
x-key: &key ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f
ssh: { operatorKeys: [*key] }
network: { gateway: 192.0.2.1, nameservers: [192.0.2.2] }
profiles:
  small: { vcpu: 1, memory: 512MiB, volumes: { var: { size: 1GiB, mountPoint: /var } } }
hypervisors:
  hv1: { address: 192.0.2.11, ssh: { hostKey: *key }, nic: end0, hostIp: 192.0.2.11/24, build: host }
vms:
  gateway: { hypervisor: hv1, profile: small, ip: 192.0.2.1, network: { gateway: 192.0.2.254 } }
  dns: { hypervisor: hv1, profile: small, ip: 192.0.2.2 }
