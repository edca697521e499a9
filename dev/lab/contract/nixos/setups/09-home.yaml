# Six service VMs on a home LAN under Cloud Hypervisor. The host uses DHCP.
flake: github:example/site
x-key: &key ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f
ssh: { operatorKeys: [*key] }
network: { cidr: 192.0.2.0/24, gateway: 192.0.2.1, nameservers: [192.0.2.1] }
profiles:
  service: { vcpu: 1, memory: 1GiB }
hypervisors:
  hv1: { address: home.example.org, ssh: { hostKey: *key }, nic: eno1, hostIp: dhcp }
vms:
  svc1:
    { hypervisor: hv1, profile: service, ip: 192.0.2.21, mac: "02:00:00:00:09:01",
      shares: { lib: { source: /srv/svc1/lib, mountPoint: /var/lib },
                secrets: { source: /run/vm-secrets/svc1, mountPoint: /run/secrets } } }
  svc2:
    { hypervisor: hv1, profile: service, ip: 192.0.2.22, mac: "02:00:00:00:09:02",
      shares: { lib: { source: /srv/svc2/lib, mountPoint: /var/lib },
                secrets: { source: /run/vm-secrets/svc2, mountPoint: /run/secrets } } }
  svc3:
    { hypervisor: hv1, profile: service, ip: 192.0.2.23, mac: "02:00:00:00:09:03",
      shares: { lib: { source: /srv/svc3/lib, mountPoint: /var/lib },
                secrets: { source: /run/vm-secrets/svc3, mountPoint: /run/secrets } } }
  svc4:
    { hypervisor: hv1, profile: service, ip: 192.0.2.24, mac: "02:00:00:00:09:04",
      shares: { lib: { source: /srv/svc4/lib, mountPoint: /var/lib },
                secrets: { source: /run/vm-secrets/svc4, mountPoint: /run/secrets } } }
  svc5:
    { hypervisor: hv1, profile: service, ip: 192.0.2.25, mac: "02:00:00:00:09:05",
      shares: { lib: { source: /srv/svc5/lib, mountPoint: /var/lib },
                secrets: { source: /run/vm-secrets/svc5, mountPoint: /run/secrets } } }
  svc6:
    { hypervisor: hv1, profile: service, ip: 192.0.2.26, mac: "02:00:00:00:09:06",
      shares: { lib: { source: /srv/svc6/lib, mountPoint: /var/lib },
                secrets: { source: /run/vm-secrets/svc6, mountPoint: /run/secrets } } }
