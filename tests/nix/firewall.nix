# A script that starts the firewall of NixOS as far as it concerns packets through the host: the
# reverse-path filter, and with nftables `filterForward`. `npm run contract -- nixos` with the real
# inputs compares these rules with the real ones.
{ firewall, nftables, ... }:
let
  tables = removeAttrs nftables.tables [ "nixos-fw" ];
  tableOf = name: "table ${tables.${name}.family} ${name} {\n${tables.${name}.content}}\n";
  rpfilter = "-t mangle -A nixos-fw-rpfilter";
  isLoose = firewall.checkReversePath == "loose";
in
if nftables.enable then
  ''
    nft -f - <<'RULES'
    ${toString (map tableOf (builtins.attrNames tables))}
    table inet nixos-fw {
      chain rpfilter {
        type filter hook prerouting priority mangle + 10; policy drop;
        meta nfproto ipv4 udp sport . udp dport { 67 . 68, 68 . 67 } accept
        fib saddr . mark${if isLoose then "" else " . iif"} oif exists accept
        jump rpfilter-allow
      }
      chain rpfilter-allow {
        ${firewall.extraReversePathFilterRules}
      }
      chain forward {
        type filter hook forward priority filter; policy drop;
        ct state vmap {
          invalid : drop,
          established : accept,
          related : accept,
          new : jump forward-allow,
          untracked : jump forward-allow,
        }
      }
      chain forward-allow {
        icmpv6 type != { router-renumbering, 139 } accept
        ct status dnat accept
        ${firewall.extraForwardRules}
      }
    }
    RULES
  ''
else
  ''
    ip46tables() { iptables -w "$@"; ip6tables -w "$@"; }
    ip46tables -t mangle -D PREROUTING -j nixos-fw-rpfilter 2> /dev/null || true
    ip46tables -t mangle -F nixos-fw-rpfilter 2> /dev/null || true
    ip46tables -t mangle -X nixos-fw-rpfilter 2> /dev/null || true
    ip46tables -t mangle -N nixos-fw-rpfilter 2> /dev/null || true
    ip46tables ${rpfilter} -m rpfilter --validmark${if isLoose then " --loose" else ""} -j RETURN
    iptables ${rpfilter} -p udp --sport 67 --dport 68 -j RETURN
    iptables ${rpfilter} -s 0.0.0.0 -d 255.255.255.255 -p udp --sport 68 --dport 67 -j RETURN
    ip46tables ${rpfilter} -j DROP
    ip46tables -t mangle -A PREROUTING -j nixos-fw-rpfilter
    ${firewall.extraCommands}
  ''
