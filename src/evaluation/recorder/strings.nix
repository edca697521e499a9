# The builtins that take strings apart, with a check that the snapshot's hash stays recognizable.
#
# The snapshot is the repository in the store. The hash in its path changes with any file, and
# dependencies.ts looks for that hash in the results. It would not find a part or a digest of it.
# So a call that gets the hash is repeated with another hash. If the two results differ in more
# than the whole hash, the evaluation depends on all files. With the hashes abcd and bcdf:
#
#   split "-" "abcd-source"        abcd, source    bcdf, source    not recorded
#   substring 5 6 "abcd-source"    source          source          not recorded
#   substring 0 2 "abcd-source"    ab              bc              recorded
#
# hash            the hash in the snapshot's path
# cutsOtherHash   `substring` returns the result for the other hash, unrecorded: recording.ts
# recordSnapshot  records that the named builtin depends on all files, and returns its last argument
{ hash, cutsOtherHash, recordSnapshot }:
with builtins;
let
  size = stringLength hash;
  digits = genList (index: substring index 1 "0123456789abcdfghijklmnpqrsvwxyz") 32;
  # A valid hash that differs in each digit.
  otherHash = replaceStrings digits (tail digits ++ [ (head digits) ]) hash;
  withOtherHash = replaceStrings [ hash ] [ otherHash ];

  # Whether a value is a string that contains the hash. Most are too short, which is quick to see.
  hasHash = text: isString text && size <= stringLength text && withOtherHash text != text;

  # Replaces the hash in all strings of a value.
  swap =
    value:
    if isString value then
      withOtherHash value
    else if isList value then
      map swap value
    else if isAttrs value then
      mapAttrs (_: swap) value
    else
      value;

  # Calls a builtin with both hashes, and records it if the results differ.
  compare =
    name: arguments:
    let
      callWith = foldl' (function: argument: function argument) builtins.${name};
      result = callWith arguments;
      other = callWith (swap arguments);
    in
    if swap result == other then result
    else if cutsOtherHash && name == "substring" then other
    else recordSnapshot name result;

  # Adds the check to a builtin whose last argument is the text. `first` has its other arguments,
  # and `use` is the builtin with these applied.
  checking =
    name: first: use: text:
    if hasHash text then compare name (first ++ [ text ]) else use text;

  # A substring with enough of its neighborhood to show a hash that it cuts. Searching the whole
  # text would make a loop over its characters quadratic.
  around =
    start: count: text:
    substring (if start < size then 0 else start - size) (
      if count < 0 || stringLength text < count then -1 else count + 2 * size
    ) text;
in
{
  inherit hasHash;
  replaced = {
    substring =
      start: count: text:
      if size <= stringLength text && hasHash (around start count text) then
        compare "substring" [ start count "${text}" ]
      else
        substring start count text;
    match = pattern: checking "match" [ pattern ] (match pattern);
    split = pattern: checking "split" [ pattern ] (split pattern);
    replaceStrings = from: to: checking "replaceStrings" [ from to ] (replaceStrings from to);
    hashString = algorithm: checking "hashString" [ algorithm ] (hashString algorithm);
    splitVersion = checking "splitVersion" [ ] splitVersion;
    parseDrvName = checking "parseDrvName" [ ] parseDrvName;
    convertHash =
      given: if hasHash given.hash then compare "convertHash" [ given ] else convertHash given;
    # The path of the new file is a digest of the text, and of the store paths that it refers to.
    toFile =
      name: text:
      if any hasHash ([ text ] ++ attrNames (getContext text)) then
        recordSnapshot "toFile" (toFile name text)
      else
        toFile name text;
  };
}
