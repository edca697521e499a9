# What the flake of a checkout offers: its outputs, the arguments of mkSite, and the options of its
# modules with their types. Evaluates with the stand-in for nixpkgs' lib.
checkout:
let
  inherit (builtins)
    attrNames
    concatMap
    concatStringsSep
    functionArgs
    listToAttrs
    ;
  lib = import ../../../tests/nix/lib.nix;
  outputs = (import (checkout + "/flake.nix")).outputs { };
  offer = name: value: { inherit name value; };
  necessity = isOptional: if isOptional then "optional" else "required";

  optionsIn =
    path: tree:
    concatMap (
      name:
      let
        at = path ++ [ name ];
        option = tree.${name};
        here = "${necessity (option ? default)} ${option.type.name}";
      in
      if option._type or null == "option" then
        [ (offer "option ${concatStringsSep "." at}" here) ]
        ++ optionsIn at (option.type.getSubOptions at)
      else
        optionsIn at option
    ) (attrNames (removeAttrs tree [ "_module" ]));

  optionsOf =
    module:
    (import module {
      inherit lib;
      pkgs = { };
      config = { };
      options = { };
    }).options;

  arguments = functionArgs outputs.lib.mkSite;
in
listToAttrs (
  concatMap (kind: map (name: offer "${kind}.${name}" "output") (attrNames outputs.${kind})) (
    attrNames outputs
  )
  ++ map (name: offer "mkSite ${name}" (necessity arguments.${name})) (attrNames arguments)
  ++ concatMap (module: optionsIn [ ] (optionsOf (builtins.head module.imports))) (
    builtins.attrValues outputs.nixosModules
  )
)
