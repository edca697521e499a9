# An `import` whose files report what they read of the repository. It gives each file, and each file
# that this one imports, other builtins. They return what Nix's own return, and print a trace:
#
#   builtins.pathExists ../flag    ->    trace: pulumi-microvm reads ["type","flag",false]
#
# snapshot  the store path of the repository; strings.nix has the other arguments
{ snapshot, hash, cutsOtherHash ? false, ... }:
with builtins;
let
  # Prints a read, and returns its last argument. With `isOwn`, it counts only for the current
  # system, and otherwise also for later ones, which may share the value. reads.ts has the kinds.
  report = isOwn: kind: name: trace "pulumi-microvm reads ${toJSON [ kind name isOwn ]}";
  record = report false;
  # Records that the named builtin may depend on all files.
  recordSnapshot = name: record "snapshot" "builtins.${name}";
  strings = import ./strings.nix { inherit hash cutsOtherHash recordSnapshot; };

  # The text of a path or of a string that names one, without `..` and context.
  textOf = path: unsafeDiscardStringContext (toString (if isPath path then path else toPath path));
  # Whether a path is `root` or inside it.
  isBelow = root: text: substring 0 (stringLength root + 1) "${text}/" == "${root}/";
  # Removes `root` and its slash from the start of a path.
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

  # Records a fetcher that gets a path of the repository, because it does not tell what it reads.
  recordingFetcher =
    name: fetch: given:
    let
      location = toString (if isAttrs given then given.url or given.path or "" else given);
    in
    if strings.hasHash location then recordSnapshot name (fetch given) else fetch given;
  globalFetchers = { inherit fetchGit fetchMercurial fetchTarball fetchTree; };
  fetchers = mapAttrs recordingFetcher (globalFetchers // { inherit fetchurl; });

  # Any other builtin, such as `getFlake`, may read all files.
  others = mapAttrs recordSnapshot (removeAttrs builtins (import ./unchanged.nix));

  # The replacements for the builtins that this version of Nix has.
  replaced = intersectAttrs builtins (others // fetchers // strings.replaced // readers);

  # The builtins that read files, each with the kind of its read.
  readers = {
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
  };

  # The global names of a file. `__readFile` is another name of `builtins.readFile`.
  scope =
    listToAttrs (map (name: { name = "__${name}"; value = replaced.${name}; }) (attrNames replaced))
    // intersectAttrs globalFetchers replaced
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
      # A lazy tree of the files. Each node keeps the value of its import.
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

  # A lazy tree that keeps one importer for each store path. A pure evaluation cannot list the
  # store, so the tree has a level for each letter of a name.
  store = letterNode "${storeDir}/";
  letterNode = start: {
    import = importerOf start;
    next = mapAttrs (letter: _: letterNode (start + letter)) alphabet;
  };
  # Splits a text into its characters.
  lettersOf = text: genList (index: substring index 1 text) (stringLength text);
  alphabet = groupBy (letter: letter) (
    lettersOf "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-._?="
  );
in
{
  inherit record;
  inherit (replaced) import;
  # Whether a path is one of the user's own, and not of an input.
  isInRepository = path: isBelow snapshot (textOf path);
  # For results that only one system gets.
  ownImport = reporting true "import" importOnce;
  ownReadDir = reporting true "content" readDir;
}
