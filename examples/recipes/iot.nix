# modules/iot.nix
#
# Gives the worker kw1 a second address, in VLAN 30. Choose one that your DHCP server does not
# assign. The worker stays in the LAN, so the traffic of the cluster does not enter the VLAN, and
# your router needs no new rule.
#
# Devices can only send mDNS and answer connections. So discovery with SSDP does not work, and
# neither does Matter, which needs IPv6. A device that may connect to the app must use the address
# below. Its connections through the router to kw1 or to a Service can fail, because the answers of
# kw1 bypass the router.
#
# If the app finds nothing, ping a device: npx pulumi-microvm ssh kw1 ping DEVICE
# Without an answer, check the VLAN on your switch and the values of Cilium. With an answer, check
# that your switch and your access point do not filter multicast. The bridge of the host passes
# tagged packets and mDNS, also with multicast snooping.
{ lib, machine, ... }:
{
  config = lib.mkIf (machine.name == "kw1") {
    systemd.network.networks."10-site".vlan = [ "iot" ];
    systemd.network.netdevs."20-iot" = {
      netdevConfig = { Name = "iot"; Kind = "vlan"; };
      vlanConfig.Id = 30;
    };
    systemd.network.networks."20-iot" = {
      matchConfig.Name = "iot";
      address = [ "198.51.100.31/24" ];
      networkConfig = { LinkLocalAddressing = "no"; IPv6AcceptRA = false; };
    };

    # A worker's ports are open, and it forwards packets. Without these rules, each
    # device could reach SSH and the kubelet, and send packets into your LAN.
    networking.nftables.enable = true;
    networking.nftables.tables.iot = {
      family = "inet";
      content = ''
        chain input {
          type filter hook input priority filter;
          iifname "iot" udp dport 5353 accept
          iifname "iot" ip protocol igmp accept
          iifname "iot" ct state != { established, related } drop
        }
        chain forward {
          type filter hook forward priority filter;
          iifname "iot" ct state != { established, related } drop
        }
      '';
    };
    networking.firewall.allowedUDPPorts = [ 5353 ];   # both matter only if you have
    networking.firewall.allowedTCPPorts = [ 8123 ];   # enabled the firewall of NixOS
  };
}
