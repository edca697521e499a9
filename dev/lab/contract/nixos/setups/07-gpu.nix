# What this setup states in modules, as entries of `modules` of mkSite.
{
  machines.loader.systemd.network.networks."10-site".cakeConfig.Bandwidth = "20M";
}
