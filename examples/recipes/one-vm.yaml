# yaml-language-server: $schema=../node_modules/pulumi-microvm/site.schema.json
# A site with one VM and no cluster. Save it as stacks/prod.yaml.
flake: ..
ssh:
  operatorKeys: # may log in to the VMs
    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q operator
network: { gateway: 192.0.2.1, nameservers: [192.0.2.1] }
hypervisors:
  hv1:
    address: 192.0.2.11
    ssh:
      hostKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL9BMpfPJUyeDm3J0ha/7EHgOm4H1z4N/fTJBTV1vGuF
    nic: eno1 # its card in your LAN
    hostIp: 192.0.2.11/24
vms:
  vm1:
    hypervisor: hv1
    vcpu: 2
    memory: 3GiB
    ip: 192.0.2.21 # free, and in the network of hostIp
    volumes:
      var: { size: 20GiB, mountPoint: /var }
