# The input `site` as the user's flake gets it. mkSite gives each system only its own part of the
# site, so it may read the site unrecorded. Any other use of the site, or of mkSite's systems, is
# recorded as a read of the whole site. Released versions of mkSite know `unsealed` and `seal`.
#
# byParts  false makes each system depend on the whole site
{ recorder, site, byParts }:
with builtins;
let
  # Wraps a value, so that its use is recorded as a read of the whole site.
  recorded = recorder.record "site" "";

  # Wraps mkSite's output, so that its use is recorded. Only `outputOf` takes it unrecorded.
  recordedOutput = output: {
    version = recorded output.version;
    machines = recorded output.machines;
    hypervisors = recorded output.hypervisors;
    unsealed = output;
  };

  # The attributes of two outputs have the same positions, so reads.ts counts the outputs.
  announced = if byParts then trace "pulumi-microvm seals an output" else output: output;

  # Loads a module and its `imports` for one system, so that they do not count for other systems.
  # The result has the key and the file name that NixOS would give it.
  ownModule =
    module:
    let
      isFile = (isPath module || isString module) && recorder.isInRepository module;
      value = recorder.ownImport module;
      names = { key = toString module; _file = toString module; };
      named = set: if isAttrs set then names // withOwnImports set else set;
    in
    if !isFile then
      withOwnImports module
    else if isFunction value then
      {
        __functor = _: arguments: named (value arguments);
        __functionArgs = functionArgs value;
      }
    else if isAttrs value && !(value ? __functor) then
      _: named value
    else
      module;

  # Applies `ownModule` to the `imports` of a module, so that they too count for one system only.
  withOwnImports =
    module:
    if module ? imports && !(module ? __functor) && isList module.imports then
      module // { imports = map ownModule module.imports; }
    else
      module;
in
{
  input = mapAttrs (_: recorded) site // {
    inherit ownModule;
    inherit (recorder) ownReadDir;
    unsealed = site;
    outPath = recorded site.outPath;
    # Wraps mkSite's result, because code that reads one system from another depends on both.
    seal =
      result:
      mapAttrs (_: recorded) result
      // { pulumiMicrovm = announced (recordedOutput result.pulumiMicrovm); };
  };

  # Selects the output to evaluate. It is unrecorded if the flake has passed on mkSite's output
  # unchanged, which the positions of its attributes show. Any other may depend on the whole site.
  outputOf =
    output:
    let
      ours = recordedOutput null;
      isOurs = name: unsafeGetAttrPos name output == unsafeGetAttrPos name ours;
    in
    if byParts && all isOurs (attrNames ours) then output.unsealed else recorded output;
}
