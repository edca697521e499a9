# The part of `networking` that lets frames cross our bridges. With br_netfilter, which Docker and
# Incus load, they pass the firewall of NixOS as if the host routed them.
#
# The reverse-path filter runs before the kernel knows whether it bridges a packet. So a packet that
# fails there gets a mark, and is dropped later unless it stays in its bridge.
#
# module      the name for its chain or table
# networking  the options networking
{
  lib,
  module,
  networking,
  bridges,
}:
let
  inherit (lib) mkAfter mkIf;
  inherit (networking) firewall;
  backend = firewall.backend or (if networking.nftables.enable then "nftables" else "iptables");
  filtersPaths =
    kind:
    bridges != [ ] && firewall.enable && firewall.checkReversePath != false && backend == kind;
  each = rule: lib.concatMapStringsSep "\n" rule bridges;
  name = "${module}-rpfilter";
  mark = "0x2000000";
  isMarked = "meta mark & ${mark} == ${mark}";
  mangle = "ip46tables -t mangle";

  removeChain = ''
    ${mangle} -D INPUT -j ${name} 2>/dev/null || true
    ${mangle} -D FORWARD -j ${name} 2>/dev/null || true
    ${mangle} -F ${name} 2>/dev/null || true
    ${mangle} -X ${name} 2>/dev/null || true
  '';
  postpone =
    bridge:
    let
      passing = "${mangle} -A nixos-fw-rpfilter -i ${bridge} -m addrtype ! --dst-type LOCAL";
    in
    ''
      ${mangle} -A ${name} -i ${bridge} ! -o ${bridge} -m mark --mark ${mark}/${mark} -j DROP
      ${passing} -j MARK --or-mark ${mark}
      ${passing} -j RETURN
    '';
in
{
  firewall = {
    # The last two commands move the final DROP of NixOS behind our rules.
    extraCommands = mkIf (filtersPaths "iptables") ''
      ${removeChain}
      ${mangle} -N ${name}
      ${mangle} -I INPUT -j ${name}
      ${mangle} -I FORWARD -j ${name}
      ${each postpone}
      ${mangle} -A nixos-fw-rpfilter -j DROP
      ${mangle} -D nixos-fw-rpfilter -j DROP
    '';
    extraStopCommands = mkIf (filtersPaths "iptables") removeChain;

    extraReversePathFilterRules = mkIf (filtersPaths "nftables") (
      mkAfter (
        each (one: ''iifname "${one}" fib daddr type != local meta mark set mark | ${mark} accept'')
      )
    );
    # For `filterForward`.
    extraForwardRules = each (one: ''iifname "${one}" oifname "${one}" accept'');
  };

  nftables.tables = mkIf (filtersPaths "nftables") {
    ${name} = {
      family = "inet";
      content = ''
        chain input {
          type filter hook input priority mangle;
          ${each (one: ''iifname "${one}" ${isMarked} drop'')}
        }
        chain forward {
          type filter hook forward priority mangle;
          ${each (one: ''iifname "${one}" oifname != "${one}" ${isMarked} drop'')}
        }
      '';
    };
  };
}
