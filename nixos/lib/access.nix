# `access` of a hypervisor in the flake output: how the host can be reached when this system runs.
# contract/resources/systemAccess.ts describes the fields.
config:
let
  inherit (builtins)
    any
    attrNames
    attrValues
    concatMap
    elem
    filter
    isString
    length
    split
    unsafeDiscardStringContext
    ;
  inherit (config) networking;
  inherit (config.services) openssh;

  has = pattern: text: length (split pattern text) > 1;
  listOf = value: if builtins.isList value then value else filter (one: one != null) [ value ];

  hasLan = config.microvm-bridge.enable;
  inherit (config.microvm-networks) interfaces uplink;
  bridge = if hasLan then config.microvm-bridge.name else "";
  card = if hasLan then toString config.microvm-bridge.physicalNic else uplink.nic or "";

  # networkd applies only the first unit of an interface, and a port has no addresses.
  units =
    let
      all = config.systemd.network.networks;
      applies =
        name:
        let
          interface = all.${name}.matchConfig.Name or null;
        in
        all.${name}.enable or true && (!(elem interface ours) || name == "10-${interface}");
    in
    map (name: all.${name}) (filter applies (attrNames all));
  ours = [
    bridge
    card
  ]
  ++ map ({ name, ... }: name) interfaces;
  # Without networkd, scripts configure the other cards.
  scripted =
    if networking.useNetworkd then [ ] else attrValues (removeAttrs networking.interfaces ours);

  addressesOfUnit =
    unit:
    unit.address
    ++ listOf (unit.networkConfig.Address or null)
    ++ concatMap (one: listOf (one.Address or one.addressConfig.Address or null)) (
      unit.addresses or [ ]
    );
  cidrOf = { address, prefixLength, ... }: "${address}/${toString prefixLength}";
  ofCards = key: concatMap (one: map cidrOf (one.ipv4.${key} ++ one.ipv6.${key})) scripted;

  defaultVia = gateway: if has ":|_ipv6ra" gateway then "::/0" else "0.0.0.0/0";
  routesOfUnit =
    unit:
    map defaultVia (unit.gateway ++ listOf (unit.networkConfig.Gateway or null))
    ++ map (
      one:
      let
        route = one.routeConfig or one;
      in
      route.Destination or (defaultVia (route.Gateway or ""))
    ) unit.routes;
  scriptedGateways =
    if networking.useNetworkd then
      [ ]
    else
      listOf networking.defaultGateway ++ listOf networking.defaultGateway6;

  usesDhcp =
    unit:
    !(elem (unit.networkConfig.DHCP or unit.DHCP or null) [
      null
      false
      "no"
    ]);

  network = {
    inherit bridge card;
    addresses = concatMap addressesOfUnit units ++ ofCards "addresses";
    routes =
      concatMap routesOfUnit units
      ++ ofCards "routes"
      ++ map (gateway: defaultVia gateway.address) scriptedGateways;
    dhcpOnBridge = hasLan && usesDhcp config.systemd.network.networks."10-${bridge}";
    dhcpOnOthers =
      networking.useDHCP
      || networking.networkmanager.enable
      || any usesDhcp units
      || any (one: one.useDHCP == true) scripted;
  }
  // (if interfaces == [ ] then { } else { inherit interfaces; });

  listenersAt =
    { addr, port }:
    map (port: {
      address = toString addr;
      inherit port;
    }) (if port == null then openssh.ports else [ port ]);
  everywhere = {
    addr = "";
    port = null;
  };

  keysOf =
    { openssh, ... }:
    filter (line: isString line && line != "") (
      concatMap (text: split "\n" (unsafeDiscardStringContext text)) (
        openssh.authorizedKeys.keys ++ map builtins.readFile openssh.authorizedKeys.keyFiles
      )
    );
  users = filter (user: user.enable or true && (user.isNormalUser or true || keysOf user != [ ])) (
    attrValues (removeAttrs config.users.users [ "root" ])
  );
  userOf = name: user: {
    inherit name;
    keys = keysOf user;
  };

  homeKeys = "%h/.ssh/authorized_keys";
  keyFiles = openssh.authorizedKeysFiles or [ homeKeys ];
  extraConfig = openssh.extraConfig or "";
  needsNoPassword =
    sudo: sudo.enable or false && has "NOPASSWD|!authenticate|include" sudo.configFile;

  login = {
    listeners =
      if !openssh.enable then
        [ ]
      else if openssh.listenAddresses or [ ] == [ ] then
        listenersAt everywhere
      else
        concatMap listenersAt openssh.listenAddresses;
    users = [ (userOf "root" config.users.users.root) ] ++ map (user: userOf user.name user) users;
    allowsRoot =
      !(elem openssh.settings.PermitRootLogin [
        "no"
        "forced-commands-only"
      ])
      || has "PermitRootLogin" extraConfig;
    allowsSudo = any (name: needsNoPassword (config.security.${name} or { })) [
      "sudo"
      "sudo-rs"
    ];
    inherit (config.users) mutableUsers;
    readsHome = elem homeKeys keyFiles;
    hasOtherKeys =
      any (file: file != homeKeys && file != "/etc/ssh/authorized_keys.d/%u") keyFiles
      || openssh.authorizedKeysCommand or "none" != "none"
      || openssh.settings.TrustedUserCAKeys or null != null
      || has "TrustedUserCAKeys" extraConfig;
  };
in
{ inherit login; } // (if hasLan || interfaces != [ ] then { inherit network; } else { })
