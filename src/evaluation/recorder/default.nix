# Calls the user's flake and its inputs as Nix does, but with the `import` of builtins.nix.
# recorder.ts writes the flake around this file, and settings.json.
#
# sources  the files of `snapshot`, of `site`, and of each input that Nix fetches
sources:
with builtins;
let
  settings = fromJSON (readFile ./settings.json);
  recorder = import ./builtins.nix settings;
  site = import ./site.nix {
    inherit recorder;
    inherit (sources) site;
    byParts = settings.mode == "parts";
  };

  # The attributes of `self` that describe the commit.
  revision = mapAttrs (recorder.record "self") settings.revision;

  # Whether a node has these attributes: the flake itself, and its relative inputs.
  hasRevision =
    name:
    let
      node = settings.nodes.${name};
    in
    name == settings.root || node ? parent && hasRevision node.parent;

  # A node as flakes get it. Nix cannot report `self ? dirtyRev`, so any use of a node with the
  # revision depends on whether the tree is dirty. Our own modules, if vendored, never ask.
  inputOf =
    name:
    if name != "pulumi-microvm" && hasRevision name then
      recorder.record "self" "isDirty" nodes.${name}
    else
      nodes.${name};

  # The files of a node of flake.lock, with their revision.
  sourceInfoOf =
    name: node:
    if name == settings.root then
      revision // { inherit (sources.snapshot) outPath; }
    else if node ? source then
      sources.${node.source}.sourceInfo or sources.${node.source}
    else if hasNewLayout then
      sourceInfos.${node.parent}
    else
      sourceInfos.${node.parent} // { outPath = relativePathOf node; };
  sourceInfos = mapAttrs sourceInfoOf settings.nodes;

  # Later versions than Nix 2.26 give each input a `sourceInfo`, which has the root of its tree.
  hasNewLayout = sources.snapshot ? sourceInfo;

  # The directory of a node's flake.nix.
  outPathOf =
    name: node:
    (if node ? parent then relativePathOf node else sourceInfos.${name}.outPath)
    + (if node.directory == "" then "" else "/${node.directory}");
  outPaths = mapAttrs outPathOf settings.nodes;
  # The path of an input such as `path:./tool`, inside the flake that has it.
  relativePathOf = node: "${outPaths.${node.parent}}/${node.path}";

  # The value of a node: the outputs of its flake, or else only its files.
  call =
    name: node:
    let
      sourceInfo = sourceInfos.${name};
      outPath = outPaths.${name};
      inputs = mapAttrs (_: inputOf) node.inputs;
      flake = recorder.import "${outPath}/flake.nix";
      outputs = flake.outputs (inputs // { self = inputOf name; });
      self = outputs // sourceInfo // {
        inherit outPath inputs outputs sourceInfo;
        _type = "flake";
      };
    in
    if node.isFlake then
      self
    else if hasNewLayout then
      sourceInfo // { inherit sourceInfo outPath; }
    else
      sourceInfo;

  nodes = mapAttrs call settings.nodes // { ${settings.site} = site.input; };

  flakeFile = /. + "${settings.snapshot}/${settings.flakeFile}";
  inherit (nodes.${settings.root}) outputs;

  # Nix looks for pulumiMicrovm in the flake's packages first, so the other outputs stay.
  recorded = outputs // { pulumiMicrovm = site.outputOf outputs.pulumiMicrovm; };
  modes = {
    all = recorder.record "all" "" recorded;
    proof.pulumiMicrovm = recorder.import ./proof.nix flakeFile;
  };
in
assert sources.snapshot.outPath == settings.snapshot;
assert getEnv "MICROVM_FLAKE" == "" || throw "its evaluation is not pure";
# The first path that Nix adds to the store shows how its log names the repository: reads.ts.
seq "${flakeFile}" modes.${settings.mode} or recorded
