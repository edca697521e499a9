# What this setup states in modules, as entries of `modules` of mkSite.
{
  guests.microvm.hypervisor = "cloud-hypervisor";
}
