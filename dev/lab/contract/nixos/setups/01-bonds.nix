# What this setup states in modules, as entries of `modules` of mkSite.
{
  guests.swapDevices = [ { device = "/var/swap"; size = 1024; } ];
}
