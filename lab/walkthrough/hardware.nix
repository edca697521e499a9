# Replaces hypervisors/hv1-hardware.nix of the template: hv1 is a QEMU machine. Its program is
# `system.build.vm`, and hypervisor.ts gives it its network.
{ lib, modulesPath, ... }:
{
  imports = [ "${modulesPath}/virtualisation/qemu-vm.nix" ];

  virtualisation = {
    cores = 4;
    memorySize = 12288;
    diskSize = 61440;
    graphics = false;
    # With a boot loader, the store is on ext4, as on a real host. virtiofsd needs its ACLs.
    useBootLoader = true;
    useEFIBoot = true;
    fileSystems."/".autoResize = true;
  };
  boot.growPartition = true;
  boot.kernelParams = [ "console=ttyS0" ];

  networking.usePredictableInterfaceNames = false;
  # QEMU's name server cannot have the address of its gateway.
  microvm-bridge.nameservers = lib.mkForce [ "192.0.2.3" ];
}
