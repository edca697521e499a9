# The names of the builtins that the recorder leaves as they are. They read no file, except by
# adding a path to the store, which Nix's log reports. Any builtin that is neither here nor replaced
# in builtins.nix counts as a read of all files, so a new one cannot make a system stale.
builtins.filter builtins.isString (
  builtins.split "[ \n]+" ''
    abort add addDrvOutputDependencies addErrorContext all any appendContext attrNames attrValues
    baseNameOf bitAnd bitOr bitXor break catAttrs ceil compareVersions concatLists concatMap
    concatStringsSep deepSeq derivation derivationStrict dirOf div elem elemAt false filter
    filterAttrs flakeRefToString floor foldl' fromJSON fromTOML functionArgs genList genericClosure
    getAttr getContext getEnv groupBy hasAttr hasContext head intersectAttrs isAttrs isBool isFloat
    isFunction isInt isList isNull isPath isString langVersion length lessThan listToAttrs map
    mapAttrs mul nixPath nixVersion null parseFlakeRef partition placeholder removeAttrs seq sort
    storeDir stringLength sub tail throw toJSON toPath toString toXML trace traceVerbose true
    tryEval typeOf unsafeDiscardOutputDependency unsafeDiscardStringContext unsafeGetAttrPos warn
    zipAttrsWith
  ''
)
