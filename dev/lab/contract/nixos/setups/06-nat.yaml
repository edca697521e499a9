# Four service VMs behind NAT on a host with DHCP. The bridge announces an IPv6 prefix.
flake: github:example/site
x-key: &key ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f
ssh: { operatorKeys: [*key] }
network: { name: private, nameservers: [192.0.2.53] }
networks:
  private: { kind: nat, cidr: [10.6.0.0/24, "fd06::/64"], advertise: true }
profiles:
  service: { vcpu: 1, memory: 1GiB }
hypervisors:
  hv1: { address: home.example.org, ssh: { hostKey: *key }, nic: eno1, hostIp: dhcp }
vms:
  svc1:
    { hypervisor: hv1, profile: service, ip: 10.6.0.21,
      shares: { var: { source: /tank/svc1/var, mountPoint: /var },
                home: { source: /tank/svc1/home, mountPoint: /home } } }
  svc2:
    { hypervisor: hv1, profile: service, ip: 10.6.0.22,
      shares: { var: { source: /tank/svc2/var, mountPoint: /var },
                home: { source: /tank/svc2/home, mountPoint: /home } } }
  svc3:
    { hypervisor: hv1, profile: service, ip: 10.6.0.23,
      shares: { var: { source: /tank/svc3/var, mountPoint: /var },
                home: { source: /tank/svc3/home, mountPoint: /home } } }
  svc4:
    { hypervisor: hv1, profile: service, ip: 10.6.0.24,
      shares: { var: { source: /tank/svc4/var, mountPoint: /var },
                home: { source: /tank/svc4/home, mountPoint: /home } } }
