# The card of a VM with IPv6 or in a named network, for the module microvm-guest: its tap, its
# unit of systemd-networkd, and the lines with which its runner connects the tap.
#
# card  as in contract/resources/network.ts
# tap   the name of the tap in the LAN
{
  lib,
  pkgs,
  card,
  tap,
}:
let
  inherit (builtins) concatStringsSep filter;
  network = card.network or null;
  kind = network.kind or "lan";
  isIPv4 = text: builtins.match ".*:.*" text == null;
  ips = map (cidr: builtins.head (lib.splitString "/" cidr)) card.addresses;

  # The host may have no address in such a network. It then has a link-local one.
  isSwitched = kind == "bridge" || kind == "vlan";
  routed = if kind == "routed" then ips else lib.optionals isSwitched (filter isIPv4 ips);

  script = import ./scripts.nix { inherit lib; } "card-at-start";
  # The pattern of microvm-bridge does not match it.
  namedTap = "vn-${lib.removePrefix "vm-" tap}";
  command = action: ''
    PATH=${pkgs.iproute2}/bin:$PATH /bin/sh ${script} ${action} ${namedTap} ${
      concatStringsSep " " ([ network.name (network.bridge or "-") ] ++ routed)
    }
  '';
  # With br_netfilter, the bridge itself returns what a VM sends to its own forwarded port.
  hairpin = lib.optionalString (kind == "nat") ''
    PATH=${pkgs.iproute2}/bin:$PATH ip link set dev ${namedTap} type bridge_slave hairpin on
  '';
in
{
  tap = if network == null then tap else namedTap;

  unit = {
    address = card.addresses;
    gateway = lib.optionals (kind != "routed") card.gateways;
    routes =
      lib.optionals (kind == "routed") (
        map (gateway: {
          Gateway = gateway;
          GatewayOnLink = true;
        }) card.gateways
      )
      ++ lib.optional (isSwitched && routed != [ ]) {
        Destination = "169.254.0.0/17";
        Scope = "link";
      };
  };

  binScripts = lib.optionalAttrs (network != null) {
    tap-up = lib.mkAfter (command "join" + hairpin);
    tap-down = lib.mkAfter (command "leave");
  };
}
