# needs: tenancies
# Records this stack's tenancy on this host. The provider decided on the tenancies that it had read.
# If they have changed, the provider reads and decides again.
# p_record; p_name: the record's name; p_outdated: the name of its tenancy of the other kind;
# p_seen: digest of the tenancies that the provider saw
is_done() {
  [ "$(cat "$STATE/hosts/$p_name.json" 2>/dev/null || true)" = "$p_record" ] &&
    [ ! -e "$STATE/hosts/$p_outdated.json" ]
}

claim_host() {
  require_our_tenancy "$p_name"
  require_our_tenancy "$p_outdated"
  if is_done; then return 0; fi
  [ "$(tenancies_digest)" = "$p_seen" ] || fail stale \
    "another stack changed its tenancy on this host while this stack decided on its own" \
    "Run up again."
  journal "claiming this host"
  mkdir -p "$STATE/hosts"
  write_file "$STATE/hosts/$p_name.json" 0644 "$p_record"
  remove_tenancy "$p_outdated"
}

lock 5 claims
working
claim_host
finish
