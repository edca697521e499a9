# needs: begin facts
# The tenancies of stacks on this host: $STATE/hosts/host.json of a stack that has the host for
# itself, or shared-HASH.json of each stack that shares it.

# The digest of all tenancies, as resources/hypervisor/hostRecords.ts computes it.
tenancies_digest() {
  for tenancy in "$STATE"/hosts/*.json; do
    first_line "$tenancy" || continue
    printf '%s\t%s\n' "${tenancy##*/}" "$first"
  done | sha256sum | cut -d ' ' -f 1
}

require_our_tenancy() {
  require_ours "$STATE/hosts/$1.json" "this host" "Remove the host from one of the two sites."
}

remove_tenancy() {
  [ -e "$STATE/hosts/$1.json" ] || return 0
  journal "releasing this host"
  remove_files "$STATE/hosts/$1.json"
}
