# An `import` whose files report what they read of the repository. It gives each file, and each file
# that this one imports, other builtins. They return what Nix's own return, and print a trace:
#
#   builtins.pathExists ../flag    ->    trace: pulumi-microvm reads ["type","flag",false]
#
# snapshot  the store path of the repository
# hashPart  the start of the hash in that path
{ snapshot, hashPart }:
with builtins;
let
  # Prints a read, and returns its last argument. reads.ts describes the kinds and `isOwn`.
  report = isOwn: kind: name: trace "pulumi-microvm reads ${toJSON [ kind name isOwn ]}";
  record = report false;

  # The text of a path or of a string that names one, without `..` and context.
  textOf = path: unsafeDiscardStringContext (toString (if isPath path then path else toPath path));
  isBelow = root: text: substring 0 (stringLength root + 1) "${text}/" == "${root}/";
  relativeTo = root: substring (stringLength root + 1) (-1);

  # Calls `read` with a path, and reports that if the path is in the repository.
  reporting =
    isOwn: kind: read: path:
    let
      text = textOf path;
    in
    if isBelow snapshot text then
      report isOwn kind (relativeTo snapshot text) (read path)
    else
      read path;
  recording = reporting false;

  # Records the files and directories that a source filter accepts. Nix reads no others.
  recordingFilter = filter: path: type: filter path type && recording "content" (_: true) path;

  # Calls `use` with a text. Records if the text has the snapshot's path, which `use` would hide.
  checkingText =
    name: use: text:
    if isString text && replaceStrings [ hashPart ] [ "" ] text != text then
      record "snapshot" "builtins.${name}" (use text)
    else
      use text;

  # Functions that read files in ways that cannot be recorded.
  opaque = mapAttrs (name: record "snapshot" "builtins.${name}") (
    intersectAttrs { getFlake = 0; exec = 0; importNative = 0; wasm = 0; } builtins
  );

  replaced = opaque // {
    builtins = builtins // replaced;
    import = recording "import" importOnce;
    scopedImport = names: recording "import" (scopedImport (scope // names));
    pathExists = recording "type" pathExists;
    readFileType = recording "type" readFileType;
    readFile = recording "content" readFile;
    readDir = recording "content" readDir;
    hashFile = algorithm: recording "content" (hashFile algorithm);
    filterSource = filter: recording "content" (filterSource (recordingFilter filter));
    path =
      given:
      if given ? filter && given.recursive or true then
        recording "content" (_: path (given // { filter = recordingFilter given.filter; }))
          given.path
      else
        recording "tree" (_: path given) given.path;
    findFile =
      places: (if places == [ ] then findFile else record "snapshot" "a search" findFile) places;
    hashString = algorithm: checkingText "hashString" (hashString algorithm);
    toFile = name: checkingText "toFile" (toFile name);
  };

  # The global names of a file. `__readFile` is another name of `builtins.readFile`.
  scope =
    listToAttrs (map (name: { name = "__${name}"; value = replaced.${name}; }) (attrNames replaced))
    // { inherit (replaced) builtins import scopedImport; };

  # Imports a file with that scope. Unlike `import`, `scopedImport` evaluates a file at each call,
  # so the values are kept in a lazy tree of the store.
  importOnce =
    path:
    let
      text = textOf path;
      name = head (split "/" (relativeTo storeDir text));
      root = foldl' (node: letter: node.next.${letter}) store (lettersOf name);
    in
    # `pathExists` also builds the path if it is the output of a derivation. Outside the store, a
    # pure evaluation has only Nix's own files, such as <nix/fetchurl.nix>.
    if isBelow storeDir text && pathExists path then root.import text else import path;

  # The function that imports the files of one store path, each once.
  importerOf =
    root:
    let
      importText = text: (nodeAt text).value or (scopedImport scope text);
      nodeAt =
        text: if text == root then top else (nodeAt (dirOf text)).entries.${baseNameOf text} or { };
      top = nodeOf root (readFileType root);
      nodeOf = path: type: rec {
        inherit type;
        entries = mapAttrs (name: nodeOf "${path}/${name}") (readDir path);
        value =
          if type == "directory" && entries."default.nix".type or "" == "regular" then
            entries."default.nix".value
          else
            scopedImport ownScope path;
      };

      # A shortcut for an input that imports its own files, as nixpkgs does thousands of times.
      ownScope = if root == snapshot then scope else scope // { import = importNearby; };
      prefix = "${root}/";
      startOf = substring 0 (stringLength prefix);
      importNearby =
        path:
        if isPath path && startOf (toString path) == prefix then
          importText (unsafeDiscardStringContext (toString path))
        else
          replaced.import path;
    in
    importText;

  # A pure evaluation cannot list the store, so the tree has a level for each letter of a name.
  store = letterNode "${storeDir}/";
  letterNode = start: {
    import = importerOf start;
    next = mapAttrs (letter: _: letterNode (start + letter)) alphabet;
  };
  lettersOf = text: genList (index: substring index 1 text) (stringLength text);
  alphabet = groupBy (letter: letter) (
    lettersOf "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-._?="
  );
in
{
  inherit record;
  inherit (replaced) import;
  isInRepository = path: isBelow snapshot (textOf path);
  # For results that only one system gets.
  ownImport = reporting true "import" importOnce;
  ownReadDir = reporting true "content" readDir;
}
