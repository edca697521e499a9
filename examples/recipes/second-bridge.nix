# A module for a host on which the VMs stg-* of another stack use the bridge br-stg. The name of the
# unit must sort before 10-microvm-ports, which connects all taps vm-* to the first bridge.
{
  systemd.network.networks."05-staging" = {
    matchConfig.Name = "vm-stg-*"; # `ip -br link` shows the taps
    networkConfig.Bridge = "br-stg";
    linkConfig.RequiredForOnline = "no";
  };
}
