# Whether a path of a VM survives a restart. By default, the root file system is in memory.
{ config, lib }:
path:
builtins.any (
  mountPoint:
  if mountPoint == "/" then
    !(builtins.elem config.fileSystems."/".fsType [
      "tmpfs"
      "ramfs"
    ])
  else
    mountPoint == path || lib.hasPrefix "${mountPoint}/" path
) (builtins.attrNames config.fileSystems)
