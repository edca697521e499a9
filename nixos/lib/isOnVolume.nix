# Whether a path of a VM survives a restart. The root file system is in memory.
{ config, lib }:
path:
builtins.any (
  mountPoint: mountPoint != "/" && (mountPoint == path || lib.hasPrefix "${mountPoint}/" path)
) (builtins.attrNames config.fileSystems)
