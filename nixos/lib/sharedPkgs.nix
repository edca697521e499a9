# A module that gives systems with equal settings of `nixpkgs` one instance of `pkgs`, so that Nix
# evaluates each package once for all of them.
#
# Nix cannot compare functions, but it knows whether two values are the same one. So `pkgs` is
# shared only if each definition of nixpkgs.overlays and nixpkgs.config is a value that exists
# outside of any system. NixOS's own module then makes `pkgs` from these values, in the same order.
# Any other system makes its own `pkgs` as usual.
#
# nixpkgs, microvm  the user's flake inputs
# modules           modules that many systems have. Only those that are not functions count
{
  nixpkgs,
  microvm,
  modules,
}:
let
  inherit (nixpkgs) lib;
  inherit (builtins)
    all
    attrNames
    concatMap
    filter
    isAttrs
    isList
    isPath
    mapAttrs
    pathExists
    ;

  nixpkgsModule = "${nixpkgs}/nixos/modules/misc/nixpkgs.nix";

  # The modules that are attribute sets, with their imports. Modules may import each other.
  plainModules =
    seen: module:
    if isPath module then
      if builtins.elem module seen then [ ] else plainModules (seen ++ [ module ]) (import module)
    else if isAttrs module then
      [ module ] ++ concatMap (plainModules seen) (module.imports or [ ])
    else
      [ ];
  stated = map (module: module.config.nixpkgs or module.nixpkgs or { }) (
    concatMap (plainModules [ ]) modules
  );

  # A candidate is a value of an option, with a test whether a definition has this value.
  overlayCandidates = map (overlays: {
    settings = { inherit overlays; };
    matches = { value, ... }: value == overlays;
  }) (filter isList (lib.catAttrs "overlays" stated));

  # Positions first: another definition may depend on `pkgs`, so its values must not be compared.
  positionsOf = set: map (name: builtins.unsafeGetAttrPos name set) (attrNames set);
  configCandidates = map (config: {
    settings = { inherit config; };
    matches =
      { value, ... }:
      isAttrs value
      && !(builtins.elem null (positionsOf value))
      && positionsOf value == positionsOf config
      && value == config;
  }) (filter isAttrs (lib.catAttrs "config" stated));

  # microvm.nix has an overlay for one VMM inside a module function, so each guest has its own copy.
  # This copy cannot read a system. Another overlay in that place is not shared.
  microvmCandidates =
    let
      file = "${microvm}/nixos-modules/microvm/optimization.nix";
      module = import file;
      absent = name: _: throw "the overlay of ${file} reads `${name}`; mkSite cannot share it";
      arguments = mapAttrs absent (builtins.functionArgs module) // { inherit lib; };
      overlays = (module arguments).content.nixpkgs.overlays or [ ];
      namesOf = map (overlay: attrNames (overlay (absent "final" null) (absent "prev" null)));
      isKnown = lib.isFunction module && namesOf overlays == [ [ "stratovirt" ] ];
    in
    lib.optional (pathExists file && (builtins.tryEval isKnown).value) {
      settings = { inherit overlays; };
      matches = definition: toString definition.file == file;
    };

  # A lazy tree of instances. Each step adds the settings of one candidate.
  treeOf = settings: {
    inherit
      ((lib.evalModules {
        modules = [
          nixpkgsModule
          { nixpkgs = lib.mkMerge settings; }
        ];
      })._module.args
      )
      pkgs
      ;
    overlays = stepsOf settings (microvmCandidates ++ overlayCandidates);
    config = stepsOf settings configCandidates;
  };
  stepsOf = settings: map (one: one // { tree = treeOf (settings ++ [ one.settings ]); });
  trees = lib.genAttrs lib.systems.flakeExposed (name: treeOf [ { hostPlatform = name; } ]);

  # The tree after all definitions of an option. Null if one of them is not a candidate.
  follow =
    options: start: name:
    let
      isEmpty = { value, ... }: value == [ ] || isAttrs value && attrNames value == [ ];
      definitions = filter (one: !(isEmpty one)) options.${name}.definitionsWithLocations;
      step =
        tree: definition:
        (lib.findFirst (one: one.matches definition) { tree = null; } (tree.${name} or [ ])).tree;
    in
    builtins.foldl' step start definitions;

  # The tree of the platform. Null for cross compilation, nixpkgs.pkgs, and other modules in the
  # place of NixOS's own.
  rootOf =
    options:
    let
      isDefault = name: options.${name}.highestPrio or 0 >= (lib.mkOptionDefault null).priority;
      platforms = options.hostPlatform.definitions;
      platform = builtins.head platforms;
    in
    if
      map toString (options.pkgs.declarations or [ ]) == [ nixpkgsModule ]
      && !options.pkgs.isDefined
      && all isDefault [
        "buildPlatform"
        "localSystem"
        "crossSystem"
      ]
      && all (one: builtins.isString one && one == platform) platforms
    then
      trees.${platform} or null
    else
      null;
in
{ options, ... }:
let
  tree = builtins.foldl' (follow options.nixpkgs) (rootOf options.nixpkgs) [
    "overlays"
    "config"
  ];
  # Besides this module and NixOS's own. NixOS then decides between the definitions.
  hasOwnPkgs = lib.count (value: value ? pkgs) options._module.args.definitions > 2;
in
{
  _file = ./sharedPkgs.nix;
  key = "pulumi-microvm/sharedPkgs";
  # Just before NixOS's own definition.
  _module.args.pkgs = lib.mkIf (tree != null && !hasOwnPkgs) (lib.mkOverride 99 tree.pkgs);
}
