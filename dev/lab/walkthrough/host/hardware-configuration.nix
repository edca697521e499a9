# The devices that qemu.ts gives to hv1.
{
  boot.initrd.availableKernelModules = [
    "virtio_blk"
    "virtio_pci"
  ];

  fileSystems."/" = {
    device = "/dev/disk/by-label/nixos";
    fsType = "ext4";
  };
  fileSystems."/boot" = {
    device = "/dev/disk/by-label/boot";
    fsType = "vfat";
    options = [
      "umask=0077"
      # install.sh makes this file system.
      "nofail"
    ];
  };

  nixpkgs.hostPlatform = "x86_64-linux";
}
