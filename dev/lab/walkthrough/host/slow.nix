# Settings for an emulated processor, for hv1 and its VMs. With KVM, the test empties this file.
{ lib, ... }:
let
  limits = {
    DefaultTimeoutStartSec = "20min";
    DefaultDeviceTimeoutSec = "20min";
  };
in
{
  boot.kernelParams = [
    # Each line on a serial console costs up to a second.
    "quiet"
    "systemd.show_status=false"
    # QEMU translates a program again for each new address.
    "norandmaps"
    "nokaslr"
    "audit=0"
    "mitigations=off"
    "nowatchdog"
    "cryptomgr.notests"
    "init_on_alloc=0"
    "tsc=reliable"
    "systemd.service_watchdogs=0"
  ];
  boot.initrd.systemd.settings.Manager = limits;
  systemd.settings.Manager = limits;

  # With a session, each login starts another systemd.
  security.pam.services.sshd.startSession = lib.mkForce false;

  documentation.enable = false;
  systemd.services.systemd-journal-catalog-update.enable = false;
  hardware.ksm.enable = lib.mkForce false;
  services.timesyncd.enable = false;
  systemd.oomd.enable = false;
}
