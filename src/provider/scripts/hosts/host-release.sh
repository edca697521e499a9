# needs: tenancies
# Removes this stack's tenancy on this host. Other stacks' tenancies stay. p_shared: the name of its
# record if it shares the host.
release_host() {
  require_our_tenancy host
  require_our_tenancy "$p_shared"
  remove_tenancy host
  remove_tenancy "$p_shared"
}

lock 5 claims
working
release_host
finish
