# A script of src/*/scripts as one file, after the scripts that it needs. Each script lists those
# in its head, `# needs: lib vmm`. clients/ssh/script.ts reads the same lines.
{ lib }:
let
  root = ../../src;
  namesIn = directory: builtins.attrNames (builtins.readDir directory);
  isFolderIn = directory: name: (builtins.readDir directory).${name} == "directory";
  foldersIn =
    directory:
    map (name: directory + "/${name}") (
      builtins.filter (isFolderIn directory) (namesIn directory)
    );
  # The provider has a folder of scripts, and so can each feature.
  folders = builtins.filter builtins.pathExists (map (owner: owner + "/scripts") (foldersIn root));
  texts = builtins.listToAttrs (
    lib.concatMap (
      directory:
      map (file: {
        name = lib.removeSuffix ".sh" file;
        value = builtins.readFile (directory + "/${file}");
      }) (builtins.filter (lib.hasSuffix ".sh") (namesIn directory))
    ) (lib.concatMap foldersIn folders)
  );
  mark = "# needs: ";
  needsOf =
    name:
    lib.concatMap (line: lib.splitString " " (lib.removePrefix mark line)) (
      builtins.filter (lib.hasPrefix mark) (lib.splitString "\n" texts.${name})
    );
  withNeeds = name: lib.unique (lib.concatMap withNeeds (needsOf name) ++ [ name ]);
  # The text has no comments and blank lines: any other text changes the system, and can restart the
  # units that run the script.
  isCode = line: builtins.match "[[:space:]]*(#([^!].*)?)?" line == null;
  codeOf = name: builtins.filter isCode (lib.splitString "\n" texts.${name});
in
name:
builtins.toFile name (
  lib.concatMapStringsSep "" (line: "${line}\n") (lib.concatMap codeOf (withNeeds name))
)
