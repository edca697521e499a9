# What this setup states in modules, as entries of `modules` of mkSite.
{
  all = { lib, ... }: { nixpkgs.hostPlatform = lib.mkForce "aarch64-linux"; };
}
