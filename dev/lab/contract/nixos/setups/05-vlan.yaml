# 18 service VMs in a VLAN on two hosts, with datasets as shares.
flake: github:example/site
x-key: &key ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f
ssh: { operatorKeys: [*key] }
networks:
  services:
    kind: vlan
    id: 20
    cidr: [198.51.100.0/24, "2001:db8:20::/64"]
    gateway: [198.51.100.1, "fe80::1"]
    nameservers: [198.51.100.1]
  management: { kind: vlan, id: 10, cidr: 192.0.2.0/24 }
profiles:
  service: { vcpu: 1, memory: 1GiB, network: services, writableStore: true }
hypervisors:
  hv1:
    address: 192.0.2.11
    ssh: { hostKey: *key }
    nic: eno1
    networks:
      management: { hostIp: 192.0.2.11, gateway: 192.0.2.1 }
  hv2:
    address: 192.0.2.12
    ssh: { hostKey: *key }
    nic: eno1
    networks:
      management: { hostIp: 192.0.2.12, gateway: 192.0.2.1 }
vms:
  svc1:
    { hypervisor: hv2, profile: service, ip: [198.51.100.21, "2001:db8:20::21"],
      shares: { state: { source: /tank/svc1/state, mountPoint: /var/lib },
                logs: { source: /tank/svc1/logs, mountPoint: /var/log } } }
  svc2:
    { hypervisor: hv1, profile: service, ip: [198.51.100.22, "2001:db8:20::22"],
      shares: { state: { source: /tank/svc2/state, mountPoint: /var/lib },
                logs: { source: /tank/svc2/logs, mountPoint: /var/log } } }
  svc3:
    { hypervisor: hv2, profile: service, ip: [198.51.100.23, "2001:db8:20::23"],
      shares: { state: { source: /tank/svc3/state, mountPoint: /var/lib },
                logs: { source: /tank/svc3/logs, mountPoint: /var/log } } }
  svc4:
    { hypervisor: hv1, profile: service, ip: [198.51.100.24, "2001:db8:20::24"],
      shares: { state: { source: /tank/svc4/state, mountPoint: /var/lib },
                logs: { source: /tank/svc4/logs, mountPoint: /var/log } } }
  svc5:
    { hypervisor: hv2, profile: service, ip: [198.51.100.25, "2001:db8:20::25"],
      shares: { state: { source: /tank/svc5/state, mountPoint: /var/lib },
                logs: { source: /tank/svc5/logs, mountPoint: /var/log } } }
  svc6:
    { hypervisor: hv1, profile: service, ip: [198.51.100.26, "2001:db8:20::26"],
      shares: { state: { source: /tank/svc6/state, mountPoint: /var/lib },
                logs: { source: /tank/svc6/logs, mountPoint: /var/log } } }
  svc7:
    { hypervisor: hv2, profile: service, ip: [198.51.100.27, "2001:db8:20::27"],
      shares: { state: { source: /tank/svc7/state, mountPoint: /var/lib },
                logs: { source: /tank/svc7/logs, mountPoint: /var/log } } }
  svc8:
    { hypervisor: hv1, profile: service, ip: [198.51.100.28, "2001:db8:20::28"],
      shares: { state: { source: /tank/svc8/state, mountPoint: /var/lib },
                logs: { source: /tank/svc8/logs, mountPoint: /var/log } } }
  svc9:
    { hypervisor: hv2, profile: service, ip: [198.51.100.29, "2001:db8:20::29"],
      shares: { state: { source: /tank/svc9/state, mountPoint: /var/lib },
                logs: { source: /tank/svc9/logs, mountPoint: /var/log } } }
  svc10:
    { hypervisor: hv1, profile: service, ip: [198.51.100.30, "2001:db8:20::30"],
      shares: { state: { source: /tank/svc10/state, mountPoint: /var/lib },
                logs: { source: /tank/svc10/logs, mountPoint: /var/log } } }
  svc11:
    { hypervisor: hv2, profile: service, ip: [198.51.100.31, "2001:db8:20::31"],
      shares: { state: { source: /tank/svc11/state, mountPoint: /var/lib },
                logs: { source: /tank/svc11/logs, mountPoint: /var/log } } }
  svc12:
    { hypervisor: hv1, profile: service, ip: [198.51.100.32, "2001:db8:20::32"],
      shares: { state: { source: /tank/svc12/state, mountPoint: /var/lib },
                logs: { source: /tank/svc12/logs, mountPoint: /var/log } } }
  svc13:
    { hypervisor: hv2, profile: service, ip: [198.51.100.33, "2001:db8:20::33"],
      shares: { state: { source: /tank/svc13/state, mountPoint: /var/lib },
                logs: { source: /tank/svc13/logs, mountPoint: /var/log } } }
  svc14:
    { hypervisor: hv1, profile: service, ip: [198.51.100.34, "2001:db8:20::34"],
      shares: { state: { source: /tank/svc14/state, mountPoint: /var/lib },
                logs: { source: /tank/svc14/logs, mountPoint: /var/log } } }
  svc15:
    { hypervisor: hv2, profile: service, ip: [198.51.100.35, "2001:db8:20::35"],
      shares: { state: { source: /tank/svc15/state, mountPoint: /var/lib },
                logs: { source: /tank/svc15/logs, mountPoint: /var/log } } }
  svc16:
    { hypervisor: hv1, profile: service, ip: [198.51.100.36, "2001:db8:20::36"],
      shares: { state: { source: /tank/svc16/state, mountPoint: /var/lib },
                logs: { source: /tank/svc16/logs, mountPoint: /var/log } } }
  svc17:
    { hypervisor: hv2, profile: service, ip: [198.51.100.37, "2001:db8:20::37"],
      shares: { state: { source: /tank/svc17/state, mountPoint: /var/lib },
                logs: { source: /tank/svc17/logs, mountPoint: /var/log } } }
  svc18:
    { hypervisor: hv1, profile: service, ip: [198.51.100.38, "2001:db8:20::38"],
      shares: { state: { source: /tank/svc18/state, mountPoint: /var/lib },
                logs: { source: /tank/svc18/logs, mountPoint: /var/log } } }
