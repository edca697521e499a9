# The root file system of hv1, its system, and its firmware. No build needs KVM: qemu.ts boots the
# system's kernel directly, and install.sh installs the boot loader during that boot.
#
# nixpkgs  a flake reference; it becomes the channel of hv1
# host     a copy of ./host, which becomes /etc/nixos
# key      root's authorized key
{
  nixpkgs,
  host,
  key,
}:
let
  channel = (builtins.getFlake nixpkgs).outPath;
  inherit (import "${channel}/nixos" { configuration = "${host}/configuration.nix"; }) config pkgs;
  inherit (config.system.build) toplevel;

  root = pkgs.callPackage "${channel}/nixos/lib/make-ext4-fs.nix" {
    volumeLabel = "nixos";
    storePaths = [
      toplevel
      channel
    ];
    populateImageCommands = ''
      cd files
      mkdir -p boot etc root/.ssh nix/var/nix/profiles/per-user/root/channels
      touch etc/NIXOS
      cp -r --no-preserve=mode ${builtins.path { path = host; }} etc/nixos
      echo ${pkgs.lib.escapeShellArg key} >root/.ssh/authorized_keys
      ln -s ${channel} nix/var/nix/profiles/per-user/root/channels/nixos
      cd ..
    '';
  };
in
pkgs.linkFarm "hv1-installer" {
  inherit root;
  system = toplevel;
  firmware = "${pkgs.OVMF.fd}/FV";
}
