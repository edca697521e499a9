# 17 VMs in nine VLANs, in which the host has no address. One builds in a large store.
flake: github:example/site
x-key: &key ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f
ssh: { operatorKeys: [*key] }
network: { gateway: 192.0.2.1 }
networks:
  net1: { kind: vlan, id: 11, cidr: 10.8.1.0/24, gateway: 10.8.1.1 }
  net2: { kind: vlan, id: 12, cidr: 10.8.2.0/24, gateway: 10.8.2.1 }
  net3: { kind: vlan, id: 13, cidr: 10.8.3.0/24, gateway: 10.8.3.1 }
  net4: { kind: vlan, id: 14, cidr: 10.8.4.0/24, gateway: 10.8.4.1 }
  net5: { kind: vlan, id: 15, cidr: 10.8.5.0/24, gateway: 10.8.5.1 }
  net6: { kind: vlan, id: 16, cidr: 10.8.6.0/24, gateway: 10.8.6.1 }
  net7: { kind: vlan, id: 17, cidr: 10.8.7.0/24, gateway: 10.8.7.1 }
  net8: { kind: vlan, id: 18, cidr: 10.8.8.0/24, gateway: 10.8.8.1 }
  net9: { kind: vlan, id: 19, cidr: 10.8.9.0/24, gateway: 10.8.9.1 }
profiles:
  service: { vcpu: 1, memory: 1GiB }
hypervisors:
  hv1: { address: 192.0.2.11, ssh: { hostKey: *key }, nic: eno1, hostIp: 192.0.2.11/24 }
vms:
  build:
    hypervisor: hv1
    profile: service
    network: net9
    ip: 10.8.9.20
    writableStore: true
    volumes: { store: { size: 100GiB, mountPoint: /nix/.rw-store } }
  svc1:
    { hypervisor: hv1, profile: service, network: net2, ip: 10.8.2.21,
      shares: { lib: { source: /srv/svc1/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc1/journal, mountPoint: /var/log/journal } } }
  svc2:
    { hypervisor: hv1, profile: service, network: net3, ip: 10.8.3.22,
      shares: { lib: { source: /srv/svc2/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc2/journal, mountPoint: /var/log/journal } } }
  svc3:
    { hypervisor: hv1, profile: service, network: net4, ip: 10.8.4.23,
      shares: { lib: { source: /srv/svc3/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc3/journal, mountPoint: /var/log/journal } } }
  svc4:
    { hypervisor: hv1, profile: service, network: net5, ip: 10.8.5.24,
      shares: { lib: { source: /srv/svc4/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc4/journal, mountPoint: /var/log/journal } } }
  svc5:
    { hypervisor: hv1, profile: service, network: net6, ip: 10.8.6.25,
      shares: { lib: { source: /srv/svc5/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc5/journal, mountPoint: /var/log/journal } } }
  svc6:
    { hypervisor: hv1, profile: service, network: net7, ip: 10.8.7.26,
      shares: { lib: { source: /srv/svc6/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc6/journal, mountPoint: /var/log/journal } } }
  svc7:
    { hypervisor: hv1, profile: service, network: net8, ip: 10.8.8.27,
      shares: { lib: { source: /srv/svc7/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc7/journal, mountPoint: /var/log/journal } } }
  svc8:
    { hypervisor: hv1, profile: service, network: net9, ip: 10.8.9.28,
      shares: { lib: { source: /srv/svc8/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc8/journal, mountPoint: /var/log/journal } } }
  svc9:
    { hypervisor: hv1, profile: service, network: net1, ip: 10.8.1.29,
      shares: { lib: { source: /srv/svc9/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc9/journal, mountPoint: /var/log/journal } } }
  svc10:
    { hypervisor: hv1, profile: service, network: net2, ip: 10.8.2.30,
      shares: { lib: { source: /srv/svc10/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc10/journal, mountPoint: /var/log/journal } } }
  svc11:
    { hypervisor: hv1, profile: service, network: net3, ip: 10.8.3.31,
      shares: { lib: { source: /srv/svc11/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc11/journal, mountPoint: /var/log/journal } } }
  svc12:
    { hypervisor: hv1, profile: service, network: net4, ip: 10.8.4.32,
      shares: { lib: { source: /srv/svc12/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc12/journal, mountPoint: /var/log/journal } } }
  svc13:
    { hypervisor: hv1, profile: service, network: net5, ip: 10.8.5.33,
      shares: { lib: { source: /srv/svc13/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc13/journal, mountPoint: /var/log/journal } } }
  svc14:
    { hypervisor: hv1, profile: service, network: net6, ip: 10.8.6.34,
      shares: { lib: { source: /srv/svc14/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc14/journal, mountPoint: /var/log/journal } } }
  svc15:
    { hypervisor: hv1, profile: service, network: net7, ip: 10.8.7.35,
      shares: { lib: { source: /srv/svc15/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc15/journal, mountPoint: /var/log/journal } } }
  svc16:
    { hypervisor: hv1, profile: service, network: net8, ip: 10.8.8.36,
      shares: { lib: { source: /srv/svc16/lib, mountPoint: /var/lib },
                journal: { source: /srv/svc16/journal, mountPoint: /var/log/journal } } }
