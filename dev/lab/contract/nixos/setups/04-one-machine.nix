# What this setup states in modules, as entries of `modules` of mkSite.
{
  guests =
    { machine, ... }:
    {
      k0s-node.persistentPaths = [ ];
      microvm.qemu.serialConsole = false;
      microvm.qemu.extraArgs = [ "-serial" "unix:${machine.name}-console.sock,server,nowait" ];
    };
}
