# What the test adds to each system of hv1: a console in its log, and the settings for emulation.
{
  imports = [ ./slow.nix ];

  boot.kernelParams = [ "console=ttyS0" ];
  boot.loader.timeout = 0;
}
