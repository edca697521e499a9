# Assertions against the host's own units of systemd-networkd for a card that our unit 10-CARD
# configures. networkd applies only the first unit that matches, and NixOS merges those of one name.
#
# module  the name for the messages
# units   systemd.network.networks
{ module, units }:
let
  inherit (builtins)
    all
    any
    attrNames
    concatStringsSep
    elem
    filter
    isString
    match
    replaceStrings
    split
    substring
    ;

  # Name= is a list of globs. A leading ! inverts it.
  hasName =
    card: value:
    let
      text = toString value;
      globs = filter (glob: isString glob && glob != "") (split "^!| " text);
      regexOf = replaceStrings [ "." "*" "?" "[!" ] [ "[.]" ".*" "." "[^" ];
    in
    any (glob: match (regexOf glob) card != null) globs != (substring 0 1 text == "!");

  # Other keys, such as a MAC, depend on the hardware. Beside a glob, they may select another card.
  matches =
    card: keys:
    let
      holds =
        key:
        if key == "Name" then hasName card keys.Name else key == "Type" && keys.Type == "ether";
    in
    toString (keys.Name or null) == card || (keys != { } && all holds (attrNames keys));

  mayMatch =
    card: keys:
    any (key: keys ? ${key}) [ "MACAddress" "PermanentMACAddress" "Path" "Driver" "Property" ]
    && hasName card (keys.Name or "*")
    && !(matches card keys);

  earlier = earlierThat matches;
  earlierThat =
    selects: card:
    filter (
      name:
      "${name}.network" < "10-${card}.network"
      && units.${name}.enable or true
      && selects card units.${name}.matchConfig
    ) (attrNames units);

  hasAddress =
    unit:
    unit.address ++ unit.addresses != [ ]
    || unit.networkConfig ? Address
    || any (dhcp: !(elem dhcp [ null false "no" ])) [
      (unit.DHCP or null)
      (unit.networkConfig.DHCP or null)
    ];
  mastersOf =
    unit:
    unit.bridge or [ ]
    ++ unit.bond or [ ]
    ++ [
      (unit.networkConfig.Bridge or null)
      (unit.networkConfig.Bond or null)
    ];

  optionsOf =
    names: concatStringsSep " and " (map (name: "systemd.network.networks.\"${name}\"") names);
in
{
  inherit earlier;

  # Warnings, because an evaluation does not know the hardware.
  doubts =
    card:
    map (
      name:
      "${module}: ${optionsOf [ name ]} selects a card by its hardware. If that is ${card}, "
      + "networkd ignores our unit and the VMs are cut off; remove that unit, or add the name of "
      + "its card as matchConfig.Name."
    ) (earlierThat mayMatch card);

  # master: the bridge or the bond. An earlier unit may add the card to it in place of ours.
  ofPort =
    card: master:
    let
      rivals = filter (name: !(elem master (mastersOf units.${name}))) (earlier card);
    in
    [
      {
        assertion = rivals == [ ];
        message =
          "${module}: ${card} cannot become a port of ${master}, because networkd applies "
          + "${optionsOf rivals} to it; remove that unit, or exclude ${card} from its matchConfig.";
      }
      {
        assertion = !(hasAddress units."10-${card}");
        message =
          "${module}: ${card} becomes a port of ${master}, where the address or DHCP of "
          + "${optionsOf [ "10-${card}" ]} can make the host unreachable; remove your definition "
          + "of that unit.";
      }
    ];
}
