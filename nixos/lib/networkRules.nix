# The nftables rules for the named networks of a hypervisor. They are a table of their own, so they
# work beside either firewall of NixOS.
#
# networks  the values of microvm-networks.networks, each with its name
networks:
let
  inherit (builtins)
    any
    concatMap
    concatStringsSep
    filter
    match
    ;

  isIPv6 = text: match ".*:.*" text != null;
  ipOf = text: if isIPv6 text then "ip6" else "ip";
  nat = filter ({ kind, ... }: kind == "nat") networks;
  # The host has only the link-local address from which it reaches its VMs.
  unnumbered = filter (one: any (text: match "169[.]254[.].*" text != null) one.addresses) networks;
  eachAddress = rule: concatMap (one: map (rule one) one.addresses) nat;

  forwardOf =
    {
      protocol,
      port,
      to,
      toPort,
    }:
    let
      target = if isIPv6 to then "[${to}]" else to;
    in
    "meta nfproto ${if isIPv6 to then "ipv6" else "ipv4"} ${protocol} dport ${toString port} "
    + "dnat ${ipOf to} to ${target}:${toString toPort}";

  # An address counts only on the interface that leads to it, whatever the host's firewall checks.
  sourcesOf =
    from:
    if match ".*/.*" from != null then
      [ "${ipOf from} saddr ${from} fib saddr . iif oif exists" ]
    else
      map (one: "iifname \"${one.bridge}\"") (filter ({ name, ... }: name == from) nat);

  filterOf =
    { bridge, allowFrom, ... }:
    map (rule: "oifname \"${bridge}\" ${rule}") (
      map (match: "${match} accept") (
        [
          "ct state established,related"
          "ct status dnat"
          "iifname \"${bridge}\""
        ]
        ++ concatMap sourcesOf allowFrom
      )
      ++ [ "reject" ]
    );

  # In a network without an address of the host, it neither routes nor offers its services.
  closedOf = { bridge, ... }: "iifname \"${bridge}\" meta nfproto ipv4 ct state new";
  # Its routes to the VMs there are for itself. Others would bypass the router of that network.
  bypassOf =
    { bridge, ... }:
    "oifname \"${bridge}\" iifname != \"${bridge}\" meta nfproto ipv4 ct state new drop";

  chain =
    name: head: rules:
    [ "  chain ${name} {" ] ++ map (line: "    ${line}") (head ++ rules) ++ [ "  }" ];
  hookAs =
    name: place: type: priority:
    chain name [ "type ${type} hook ${place} priority ${toString priority};" ];
  hook = name: hookAs name name;
  toForwarded = "fib daddr type local jump forwarded";
  table = "table inet microvm-networks";

  # Only packets with this mark pass the lock of a network: host-networks.sh. They have it only
  # while they are routed, so other rules do not see it.
  unlock = _: cidr: "${ipOf cidr} daddr ${cidr} fib daddr type unicast mark set mark | 0x10000000";
  unmark = _: cidr: "${ipOf cidr} daddr ${cidr} mark set mark & 0xefffffff";

  # A routed VM must not become the router of the host.
  ofRouted = hookAs "routed" "input" "filter" 0 [
    "iifname \"vn-*\" icmpv6 type nd-router-advert drop"
  ];

  chains = [
    (hookAs "unlock" "prerouting" "filter" 1000 (eachAddress unlock))
    (hookAs "unmark" "forward" "filter" (-1000) (eachAddress unmark))
    (chain "forwarded" [ ] (concatMap (one: map forwardOf one.forward) nat))
    (hook "prerouting" "nat" (-100) [ toForwarded ])
    (hook "output" "nat" (-100) [
      "ip daddr 127.0.0.0/8 return"
      "ip6 daddr ::1 return"
      toForwarded
    ])
    (hook "postrouting" "nat" 100 (
      # The answer to a VM that uses a forwarded port of its own network must pass the host too.
      eachAddress (
        one: cidr: "${ipOf cidr} saddr ${cidr} oifname \"${one.bridge}\" ct status dnat masquerade"
      )
      ++ map (one: "oifname \"${one.bridge}\" return") nat
      ++ eachAddress (_: cidr: "${ipOf cidr} saddr ${cidr} masquerade")
    ))
    (hook "forward" "filter" 0 (
      map (one: "${closedOf one} oifname != \"${one.bridge}\" drop") unnumbered
      ++ map bypassOf unnumbered
      ++ concatMap filterOf nat
    ))
    (hook "input" "filter" 0 (map (one: "${closedOf one} drop") unnumbered))
  ];
in
# One transaction replaces the table. Without `chains`, it makes the kernel track no connection.
concatStringsSep "\n" (
  [
    table
    "delete ${table}"
    "${table} {"
  ]
  ++ (if nat ++ unnumbered == [ ] then [ ] else builtins.concatLists chains)
  ++ (if any ({ kind, ... }: kind == "routed") networks then ofRouted else [ ])
  ++ [ "}\n" ]
)
